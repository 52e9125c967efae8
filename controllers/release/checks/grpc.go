// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/world"
)

// answerLimit is the maximum size of a health answer in bytes.
const answerLimit = 4 << 10

// grpcRequester sends the requests of a GRPCCheck.
type grpcRequester struct {
	service string
	config  *tls.Config
}

func grpcQuestion(c v1alpha2.GRPCCheck, config *tls.Config) question {
	if config != nil {
		config.NextProtos = []string{"h2"}
	}
	return grpcRequester{c.Service, config}.ask
}

// ask opens the connection itself, because gRPC would hide the cause of a connection error, and
// retry.
func (h grpcRequester) ask(ctx context.Context, t Target) error {
	conn, err := dialTarget(ctx, t, h.config)
	if err != nil {
		return podError(t, err)
	}
	defer conn.Close()
	client, err := newGRPCClient(conn, targetAddress(t))
	if err != nil {
		return unclearErrorf("the operator cannot create a gRPC request")
	}
	defer client.Close()
	answer, err := grpc_health_v1.NewHealthClient(client).Check(ctx, &grpc_health_v1.HealthCheckRequest{Service: h.service})
	if err != nil {
		return h.errorForCode(t, status.Code(err))
	}
	if answer.Status != grpc_health_v1.HealthCheckResponse_SERVING {
		return fmt.Errorf("Pod %s is %s%s", t.Pod, statusName(answer.Status), h.serviceSuffix())
	}
	return nil
}

// newGRPCClient returns a client for one open connection. It uses no proxy, makes no retries, and
// ignores settings from DNS or the server.
func newGRPCClient(conn net.Conn, authority string) (*grpc.ClientConn, error) {
	var used atomic.Bool
	return grpc.NewClient("passthrough:///"+authority,
		grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) {
			if used.Swap(true) {
				return nil, errors.New("the connection was already used")
			}
			return conn, nil
		}),
		grpc.WithTransportCredentials(insecure.NewCredentials()), // the connection already uses TLS
		grpc.WithNoProxy(), grpc.WithDisableServiceConfig(), grpc.WithDisableRetry(), grpc.WithDisableHealthCheck(),
		grpc.WithUserAgent(userAgent), grpc.WithMaxHeaderListSize(headerLimit),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(answerLimit)),
	)
}

// serviceSuffix names the service in a message.
func (h grpcRequester) serviceSuffix() string {
	if h.service == "" {
		return ""
	}
	return " for service " + h.service
}

// errorForCode describes a gRPC error code. It does not repeat the server's message.
func (h grpcRequester) errorForCode(t Target, code codes.Code) error {
	switch code {
	case codes.Unimplemented:
		return fmt.Errorf("Pod %s does not implement the gRPC service grpc.health.v1.Health", t.Pod)
	case codes.NotFound:
		return fmt.Errorf("Pod %s has no health status%s", t.Pod, h.serviceSuffix())
	case codes.DeadlineExceeded: // the server knows the deadline, and can report it first
		return noAnswerError{"Pod " + t.Pod + " did not respond in time", world.NoAnswer}
	case codes.Unavailable, codes.Internal:
		return noAnswerError{"Pod " + t.Pod + " closed the connection, or does not speak gRPC", world.Closed}
	}
	return fmt.Errorf("Pod %s returned gRPC code %s%s", t.Pod, code, h.serviceSuffix())
}

// statusName returns the name of a known status. It does not repeat other numbers from the
// server.
func statusName(s grpc_health_v1.HealthCheckResponse_ServingStatus) string {
	return cmp.Or(grpc_health_v1.HealthCheckResponse_ServingStatus_name[int32(s)], "in an unknown state")
}
