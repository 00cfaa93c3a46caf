package etcdnode

import (
	"context"
	"errors"
	"sync/atomic"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
)

// tokenHolder keeps a connection's authentication token in place of the library. It is safe for
// concurrent use.
//
// When etcd rejects an expired or forgotten token, the library logs on again and retries the call.
// But it would send the old token with that logon, which etcd 3.4 rejects too, until the call times
// out.
type tokenHolder struct {
	token atomic.Pointer[string] // nil if etcd has issued none
}

func (h *tokenHolder) dialOptions() []grpc.DialOption {
	return []grpc.DialOption{grpc.WithChainUnaryInterceptor(h.takeToken), grpc.WithPerRPCCredentials(h)}
}

// takeToken removes the token from the response to a logon, so that the library has none to send.
func (h *tokenHolder) takeToken(
	ctx context.Context, method string, request, response any,
	conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption,
) error {
	err := invoke(ctx, method, request, response, conn, options...)
	if logon, isLogon := response.(*etcdserverpb.AuthenticateResponse); isLogon && err == nil {
		h.token.Store(new(logon.Token))
		logon.Token = ""
	}
	if errors.Is(rpctypes.Error(err), rpctypes.ErrAuthNotEnabled) {
		h.token.Store(nil)
	}
	return err
}

// GetRequestMetadata implements credentials.PerRPCCredentials. A logon gets no token.
func (h *tokenHolder) GetRequestMetadata(ctx context.Context, _ ...string) (map[string]string, error) {
	metadata := map[string]string{}
	request, _ := credentials.RequestInfoFromContext(ctx)
	if token := h.token.Load(); token != nil && request.Method != etcdserverpb.Auth_Authenticate_FullMethodName {
		metadata[rpctypes.TokenFieldNameGRPC] = *token
	}
	return metadata, nil
}

// RequireTransportSecurity implements credentials.PerRPCCredentials. An endpoint may use http://.
func (h *tokenHolder) RequireTransportSecurity() bool { return false }
