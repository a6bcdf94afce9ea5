// The timeouts of simulated groups. They are much shorter than in practice, so that sessions expire within an episode.
export const SESSION_MS = 2_000
export const REBALANCE_MS = 2_500
export const HEARTBEAT_MS = 400

export const GROUP_SETTINGS = {
  'group.min.session.timeout.ms': String(SESSION_MS),
  'group.consumer.min.session.timeout.ms': String(SESSION_MS),
  'group.consumer.session.timeout.ms': String(SESSION_MS),
  'group.consumer.min.heartbeat.interval.ms': String(HEARTBEAT_MS),
  'group.consumer.heartbeat.interval.ms': String(HEARTBEAT_MS)
}
