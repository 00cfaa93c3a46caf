package etcdnode

import (
	"context"
	"errors"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

func (c *fakeClient) Grant(ctx context.Context, ttl time.Duration) (int64, time.Duration, error) {
	if err := c.await(ctx); err != nil {
		return 0, 0, err
	}
	defer c.mu.Unlock()
	if errors.Is(c.locked, rpctypes.ErrNoSpace) {
		return 0, 0, c.locked
	}
	c.next++
	id := c.next
	c.leases[id] = &fakeLease{ttl: ttl, until: time.Now().Add(ttl), timer: time.AfterFunc(ttl, func() { c.expire(id, false) })}
	return id, ttl, nil
}

func (c *fakeClient) Renew(ctx context.Context, id int64) (time.Duration, error) {
	if err := c.await(ctx); err != nil {
		return 0, err
	}
	defer c.mu.Unlock()
	if c.keys[keyLeader].Lease != id {
		return 0, errLeaderKeyLost
	}
	return c.keepAlive(id)
}

// keepAlive renews a lease. f.mu is held.
func (c *fake) keepAlive(id int64) (time.Duration, error) {
	l := c.leases[id]
	if l == nil {
		return 0, errNoLease
	}
	l.until = time.Now().Add(l.ttl)
	return l.ttl, nil
}

func (c *fakeClient) TimeToLive(ctx context.Context, id int64) (time.Duration, error) {
	if err := c.await(ctx); err != nil {
		return 0, err
	}
	defer c.mu.Unlock()
	l := c.leases[id]
	if l == nil {
		return 0, errNoLease
	}
	return time.Until(l.until).Truncate(time.Second), nil
}

func (c *fakeClient) Revoke(ctx context.Context, id int64) error {
	if err := c.await(ctx); err != nil {
		return err
	}
	c.mu.Unlock()
	c.expire(id, true)
	return nil
}
