// The feature `journal`: a power loss while journals rotate after every few batches, and a segment's fsync is late.
import { drawVictim, type Scene, type Step } from './scene.ts'

const GENERATION_BYTES = [200, 600, 2_000]

export function journalStep(scene: Scene): Step {
  return [6, 'journal', () => losePowerDuringRotations(scene)]
}

async function losePowerDuringRotations(scene: Scene): Promise<void> {
  const { cluster, random, model, workload, processes, ledger, count } = scene
  const victim = cluster.machines.get(drawVictim(scene))
  if (victim?.isServing !== true || victim.isLeaving) return
  count('journal rotations')
  for (const { running } of cluster.machines.values()) {
    for (const { journal } of running?.directories ?? []) journal.limitGenerationTo(random.pick(GENERATION_BYTES))
  }
  // The journal's own fsyncs continue, so the broker still acknowledges records.
  const endStall = random.chance(0.5) ? victim.disk.stallSyncs(`/${ledger.topic.name}-${ledger.index}/`) : null
  for (let left = random.between(2, 12); left > 0; left--) {
    workload.append(random.pick([ledger, ...model.partitions]), random.between(1, 2))
    await cluster.sleep(random.pick([5, 30, 60]))
  }
  const ids = random.chance(0.3) ? cluster.ids : [victim.id]
  await processes.stop(ids, 'power')
  endStall?.()
  processes.start(...ids)
  await processes.startAndWait(victim.id)
}
