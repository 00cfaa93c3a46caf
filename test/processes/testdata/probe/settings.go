package settings

// ProbeKeys are the keys of both files, with the values that each accepts.
func ProbeKeys() (shared, node map[string]string) {
	var add func(to map[string]string, prefix string, table []key) map[string]string
	add = func(to map[string]string, prefix string, table []key) map[string]string {
		for _, k := range table {
			to[prefix+k.name] = k.accepted
			if k.required {
				to[prefix+k.name] += "; required"
			}
			if k.list {
				k.name += "[]"
			}
			add(to, prefix+k.name+".", k.sub)
		}
		return to
	}
	return add(map[string]string{}, "", new(Cluster).table()), add(map[string]string{}, "", new(Node).table())
}
