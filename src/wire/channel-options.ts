/**
 * gRPC channel options for client, inter-broker and server connections. grpc-js option names are untyped strings,
 * so they are all defined in this file.
 */
import type { ChannelOptions, ServerOptions } from '@grpc/grpc-js';

/** Maximum size of a message between a client and a broker, in bytes. Eight times the maximum batch size. */
const CLIENT_MESSAGE_BYTES_MAX = 8 * 1024 * 1024;

/** Maximum size of an inter-broker message, in bytes. One message can carry data for many Raft groups. */
export const PEER_MESSAGE_BYTES_MAX = 16 * 1024 * 1024;

/** HTTP/2 receive window per stream and per connection, in bytes. The HTTP/2 default is 65,535. */
const FLOW_CONTROL_WINDOW_BYTES = 4 * 1024 * 1024;

/** Maximum number of concurrent streams on one connection to a broker. Node has no default limit. */
export const STREAMS_PER_CONNECTION_MAX = 10_000;

/**
 * The grpc-js keepalive of connections that carry heartbeats. It only releases abandoned sockets, and the timeout is
 * longer than any heartbeat timeout. A short timeout would cause elections, because it also expires on a slow network
 * and after a pause of the local process. rpc/direct/keepalive.ts replaces broken connections sooner.
 */
const HEARTBEAT_KEEPALIVE: ChannelOptions = {
  'grpc.keepalive_time_ms': 10_000,
  'grpc.keepalive_timeout_ms': 660_000,
};

/** Options shared by all channels. */
const COMMON: ChannelOptions = {
  // Disable gRPC retries. Bellwether has its own retry policy, and a produce request with an unknown outcome must
  // not be retried automatically.
  'grpc.enable_retries': 0,
  // Ignore proxy environment variables, which must not apply to inter-broker or loopback connections.
  'grpc.enable_http_proxy': 0,
  // Skip the DNS TXT lookup before each connection.
  'grpc.service_config_disable_resolution': 1,
  // Give each channel its own connection, so that a connection loss affects only that channel.
  'grpc.use_local_subchannel_pool': 1,
  // Disable channelz tracking, because the channelz service is not exposed.
  'grpc.enable_channelz': 0,
};

/** Returns the options for a channel from a client to a broker. */
export function clientChannelOptions(): ChannelOptions {
  return {
    ...COMMON,
    'grpc.max_receive_message_length': CLIENT_MESSAGE_BYTES_MAX,
    'grpc-node.flow_control_window': FLOW_CONTROL_WINDOW_BYTES,
    'grpc.initial_reconnect_backoff_ms': 100, // The grpc-js default is 1,000 ms.
    'grpc.max_reconnect_backoff_ms': 2000, // The grpc-js default is 120,000 ms.
    'grpc.keepalive_time_ms': 10_000, // Interval between keepalive pings.
    'grpc.keepalive_timeout_ms': 5000, // Keepalive timeout for each ping.
    'grpc.keepalive_permit_without_calls': 1,
  };
}

/** Returns the options for an inter-broker channel that carries only unary calls. */
export function peerChannelOptions(): ChannelOptions {
  return {
    ...COMMON,
    'grpc.max_receive_message_length': PEER_MESSAGE_BYTES_MAX,
    'grpc.initial_reconnect_backoff_ms': 20, // Reconnect quickly to a restarted broker.
    'grpc.max_reconnect_backoff_ms': 500,
    'grpc.keepalive_time_ms': 1000,
    'grpc.keepalive_timeout_ms': 5000,
    'grpc.keepalive_permit_without_calls': 1,
    'grpc.client_idle_timeout_ms': 2_147_483_647, // Maximum timer value, so idle peers stay connected.
  };
}

/** Returns the options for the inter-broker channel that carries heartbeats, votes and forwarded requests. */
export function heartbeatChannelOptions(): ChannelOptions {
  return { ...peerChannelOptions(), ...HEARTBEAT_KEEPALIVE };
}

/**
 * Returns the options for a broker's gRPC server.
 *
 * The HTTP/2 receive window is set in rpc/receive-window.ts, because grpc-js ignores the flow control window option
 * on servers.
 */
export function serverOptions(listener: 'client' | 'peer' = 'client'): ServerOptions {
  return {
    'grpc.max_receive_message_length':
      listener === 'client' ? CLIENT_MESSAGE_BYTES_MAX : PEER_MESSAGE_BYTES_MAX,
    'grpc.max_concurrent_streams': STREAMS_PER_CONNECTION_MAX,
    'grpc.keepalive_time_ms': 10_000, // Interval between keepalive pings.
    'grpc.keepalive_timeout_ms': 5000,
    ...(listener === 'peer' && HEARTBEAT_KEEPALIVE),
    // Leave channelz enabled. Without channelz, grpc-js 1.14 does not track HTTP/2 sessions, and forceShutdown()
    // leaves every connection open (server.ts, _channelzSessionHandler).
  };
}
