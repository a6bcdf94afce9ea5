// The Fetch handler's services for tests that give it only partitions.
import type { FetchDependencies } from '../../../src/handlers/01-fetch.ts'

/** A broker without fetch sessions, followers, racks or an object store. */
export const PLAIN_FETCH = {
  fetchSessions: { sessionFor: () => null },
  fetchPositions: { record() {} },
  followers: () => null,
  nearest: () => -1,
  addCurrentLeaders: () => [],
  remoteWaitMs: () => 0
} satisfies Partial<FetchDependencies>
