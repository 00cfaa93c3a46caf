package sdktest

import "cmp"

// workflow answers the requests "rule" and "monitor": display name, name, pack and target class.
func (c *client) workflow(kind, id string) ([][]string, error) {
	r, known := c.group.Rule(id)
	if known && r.Monitor == (kind == "monitor") {
		return [][]string{{cmp.Or(r.DisplayName, null), r.Name, r.Pack, cmp.Or(r.Target, null)}}, nil
	}
	if !known && kind == "monitor" {
		return c.monitor(id)
	}
	return nil, thrown{"ObjectNotFoundException", "The " + kind + " " + id + " was not found."}
}

// articles answers the request "knowledge": sealed, visible, language, MAML and HTML. Public scripts expect an error if there is none.
func (c *client) articles(id string) ([][]string, error) {
	r, _ := c.group.Rule(id)
	if len(r.Articles) == 0 {
		return nil, thrown{"ObjectNotFoundException", "The knowledge of " + id + " was not found."}
	}
	rows := [][]string{{bit(true), bit(false), "ENU", null, "A hidden article."}}
	for _, a := range r.Articles {
		rows = append(rows, []string{bit(!a.Company), bit(true), cmp.Or(a.Language, "ENU"), cmp.Or(a.MAML(), null), cmp.Or(a.HTML, null)})
	}
	return rows, nil
}
