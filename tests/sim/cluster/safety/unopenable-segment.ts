// Keeps a broker from opening one sealed segment, and checks that its replica then leaves the ISR.
import { holds } from '../../kit/violation.ts'
import { type Machine, nameOf } from '../machine.ts'
import type { Scene } from './scene.ts'

/** A few checks of the replica's repair. */
const NOTICE_MS = 1_000

/** Stops the broker, and makes `open` fail with `code` for a sealed segment. Returns its path, if there is one. */
export async function denySegment(scene: Scene, machine: Machine, code: string): Promise<string | null> {
  const { cluster, random, processes, workload, ledger, count } = scene
  workload.append(ledger, 14)
  await cluster.sleep(random.pick([300, 1_200]))
  const replica = machine.running?.partitions.find(ledger.topic.name, ledger.index)
  const paths = replica?.log.lookUp(({ all }) => all.slice(0, -1).map(({ path }) => path)) ?? []
  if (paths.length === 0 || machine.isLeaving) return null
  await processes.stop([machine.id], 'graceful')
  const path = random.pick(paths)
  count('unopenable segment')
  cluster.trace.add(`FAULT: on ${nameOf(machine.id)}, opening ${path} fails with ${code}`)
  machine.failOpen({ code, path })
  return path
}

/** Starts the broker, whose replica must not pass for a complete one while another replica is in the ISR. */
export async function checkNoticed(scene: Scene, machine: Machine, path: string): Promise<void> {
  const { cluster, processes, ledger } = scene
  const passesForComplete = (): boolean => {
    const replica = machine.running?.partitions.find(ledger.topic.name, ledger.index)
    if (replica === undefined || !machine.isServing || machine.life?.isPaused !== false) return false
    const { log, isInIsr, hasOtherIsrMember, needsResync } = replica
    const segment = log.lookUp(({ all }) => all.find(each => each.path === path))
    const isNeeded = segment !== undefined && !segment.isOpen && segment.endOffset > log.logStartOffset
    return isNeeded && isInIsr && hasOtherIsrMember && !needsResync
  }
  await processes.startAndWait(machine.id)
  await cluster.sleep(NOTICE_MS)
  for (let waitedMs = 0; passesForComplete(); waitedMs += 100) {
    holds(waitedMs < NOTICE_MS, 'INCOMPLETE', () => `${nameOf(machine.id)} stays in the ISR, but cannot open ${path}`)
    await cluster.sleep(100)
  }
}
