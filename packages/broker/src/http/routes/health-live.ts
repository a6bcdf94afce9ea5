// GET /health/live: the liveness probe, which succeeds as long as the process responds.
import { json, type Route } from '../route.ts'

/** Fails only when the event loop is blocked, which a restart can fix. */
export function healthLiveRoute(): Route {
  return {
    method: 'GET',
    path: '/health/live',
    summary: 'liveness: 200 while the process responds',
    isVital: true,
    handle: () => json(200, { status: 'alive' })
  }
}
