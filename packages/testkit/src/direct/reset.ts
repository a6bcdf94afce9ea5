// `reset()`: returns the test brokers to their initial state, without a restart.
import { clearTimeSkips } from '../advance-time.ts'
import type { Baseline, ShardCount } from '../agent/reset-commands.ts'
import type { Rig } from '../rig/rig.ts'
import { errorAsObservation, FAILOVER_MS, poll, upToDateAgent } from './poll.ts'

/** Allows time for a fenced or restarted broker to rejoin and to load its coordinators. */
const RESET_TIMEOUT_MS = 30_000

interface InitialState {
  /** The state to restore, or the error from capturing it. That error fails `reset()`, but not startup. */
  readonly baseline: Baseline | Error
  /** Restarts or resumes the brokers that are down. */
  readonly restartDownBrokers: () => Promise<void>
}

const initialStates = new WeakMap<Rig, InitialState>()

/** Captures the state that `reset()` restores. Call it once, after the start options have been applied. */
export async function recordBaseline(rig: Rig, restartDownBrokers: InitialState['restartDownBrokers']): Promise<void> {
  const agent = await upToDateAgent(rig)
  const baseline = await agent.baseline(rig.nodes.length > 1 ? FAILOVER_MS : 0).catch((error: Error) => error)
  initialStates.set(rig, { baseline, restartDownBrokers })
}

export async function reset(rig: Rig): Promise<void> {
  const { baseline, restartDownBrokers } = initialStates.get(rig) as InitialState
  if (baseline instanceof Error) throw new Error(`the state after the start is unknown: ${baseline.message}`)
  // Clear the faults first, because a broker that is partitioned from the quorum cannot restart.
  await rig.faults.clear()
  await restartDownBrokers()
  await clearTimeSkips(rig)
  await poll('expected the reset to complete', RESET_TIMEOUT_MS, () =>
    attemptReset(rig, baseline).then(value => ({ value }), errorAsObservation)
  )
  await rig.faults.clearRequests()
}

async function attemptReset(rig: Rig, baseline: Baseline): Promise<void> {
  const { agents, anyAgent } = rig
  const catchUp = async (): Promise<void> => {
    const results = await Promise.all(agents.map(agent => agent.catchUp()))
    if (results.includes(false)) throw new Error('a broker cannot reach the active controller')
  }
  await catchUp()
  const { liveBrokers } = await anyAgent.membership()
  if (liveBrokers < agents.length) throw new Error(`only ${liveBrokers} of ${agents.length} brokers are live`)
  // Delete transactions before the topics are re-created, so that no abort marker is written to a re-created topic.
  checkCleared('transaction', await Promise.all(agents.map(agent => agent.deleteTransactions())))
  // An empty topic is not re-created, so no schedule may add a job to it from here on.
  checkCleared('group', await Promise.all(agents.map(agent => agent.deleteSchedules())))
  await anyAgent.restore(baseline)
  // Delete groups last, because a running consumer could otherwise commit an offset from before the topics' reset.
  checkCleared('group', await Promise.all(agents.map(agent => agent.deleteGroups())))
  await catchUp()
}

function checkCleared(coordinator: string, counts: readonly ShardCount[]): void {
  const clearedCount = counts.reduce((sum, count) => sum + count.cleared, 0)
  if (counts.some(({ total }) => total !== clearedCount)) throw new Error(`a ${coordinator} coordinator is unavailable`)
}
