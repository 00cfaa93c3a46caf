package client

import (
	"context"
	"net/http"
	"net/url"

	v1 "scomconnector/api/v1"
)

// People lists those who have a token of their own.
func (c *Client) People(ctx context.Context) (v1.PersonList, error) {
	return get[v1.PersonList](ctx, c, "/api/v1/people")
}

// AddPerson adds a person, and returns their token.
func (c *Client) AddPerson(ctx context.Context, name string) (v1.NewPerson, error) {
	return fetch[v1.NewPerson](ctx, c, request{method: http.MethodPost, path: "/api/v1/people/" + url.PathEscape(name)})
}

// RemovePerson ends a person's access.
func (c *Client) RemovePerson(ctx context.Context, name string) (v1.RemovedPerson, error) {
	return fetch[v1.RemovedPerson](ctx, c, request{method: http.MethodDelete, path: "/api/v1/people/" + url.PathEscape(name)})
}
