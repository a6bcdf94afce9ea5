// Injects the process faults of the features `crashes`, `blackouts`, `pauses`, `clock-skew`, `old-version` and
// `membership`.

import { shuffled } from '../../kit/random.ts'
import type { Context } from './context.ts'
import { drawVictim, type FaultScene, type Scene, type Step } from './scene.ts'

const SLOW_DISK_MS = 300
/** Longer than the controller waits before it removes a decommissioned broker that is down from the quorum. */
const LONG_OUTAGE_MS = 38_000

/** The steps that need no workload and no operator. */
export function processFaults(scene: FaultScene): Step[] {
  const { cluster, processes } = scene
  return [
    [4, 'crashes', () => processes.stop([drawVictim(scene)])],
    [2, 'crashes', () => processes.restart(drawVictim(scene))],
    [3, 'blackouts', () => blackout(scene)],
    [4, 'pauses', () => cluster.pause(drawVictim(scene))],
    [1, 'pauses', () => cluster.pause(cluster.controllerId ?? drawVictim(scene))],
    [1, 'pauses', () => void (cluster.diskMsMax = SLOW_DISK_MS)]
  ]
}

export function processSteps(scene: Scene): Step[] {
  const { cluster, random, processes, operator, count } = scene
  const upgrade = async (): Promise<void> => {
    const old = [...cluster.machines.values()].filter(({ maxVersion }) => maxVersion !== null)
    if (old.length === 0) return operator.raiseVersion()
    for (const machine of shuffled(random, old).slice(0, random.between(1, old.length))) {
      count('upgrade')
      machine.maxVersion = null
      await processes.restart(machine.id)
    }
  }
  return [
    [3, null, () => startOne(scene)],
    ...processFaults(scene),
    [2, 'clock-skew', () => skewClock(scene, drawVictim(scene))],
    [3, 'old-version', upgrade],
    [3, 'membership', () => loseLearnerDuringJoin(scene)],
    [random.chance(0.3) ? 3 : 0, 'membership', () => stayDown(scene)]
  ]
}

export function skewClock({ cluster, random, plan, count }: Context, id: number): void {
  count('clock step')
  cluster.machine(id).setClockSkew(random.between(-plan.clockSkewMs, plan.clockSkewMs))
}

function startOne({ cluster, random, processes }: Scene): void {
  const down = [...cluster.machines.values()].filter(({ life }) => life?.isPaused !== false)
  if (down.length > 0) processes.start(random.pick(down).id)
}

async function stayDown(scene: Scene): Promise<void> {
  const { cluster, processes, count } = scene
  const id = drawVictim(scene)
  count('long outage')
  cluster.reconnect()
  processes.start(...cluster.ids)
  await processes.stop([id])
  await cluster.sleep(LONG_OUTAGE_MS)
  processes.start(id)
}

/** A broker joins before the controller has noticed that a learner has lost power. */
async function loseLearnerDuringJoin({ cluster, random, processes, operator }: Scene): Promise<void> {
  const learner = cluster.ids.find(id => !cluster.voterIds.includes(id)) ?? operator.join()
  if (learner === null) return
  await processes.startAndWait(learner)
  if (operator.join() === null) return
  // On a fast network, a join takes 30 ms.
  await cluster.sleep(random.pick([0, 10, random.between(0, 700)]))
  await processes.stop([learner], 'power')
  await cluster.sleep(1_000)
}

/** All brokers stop. The partition's replicas may return much later than the others. */
async function blackout({ cluster, random, processes, ledger }: FaultScene): Promise<void> {
  await processes.stopAll()
  const { replicas = [] } = cluster.partition(ledger) ?? {}
  processes.start(...cluster.ids.filter(id => !replicas.includes(id) || random.chance(0.6)))
  await cluster.sleep(random.pick([0, 1_500]))
}
