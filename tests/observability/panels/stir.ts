// Plays all scenes of the dashboard test on one broker, so that every panel gets data.
import type { Scene } from './scene.ts'
import { adminScenes } from './scenes/admin.ts'
import { clusterScenes, replacedLeaderScene } from './scenes/cluster.ts'
import { groupScenes, longScenes } from './scenes/groups.ts'
import { crowdScene, hostileScenes, neverReadScene, writeBehindScene } from './scenes/hostile.ts'
import { queueScene } from './scenes/queues.ts'
import { restartScenes } from './scenes/restarts.ts'
import { schemaScenes } from './scenes/schemas.ts'
import { securityScenes } from './scenes/security.ts'
import { slowDiskScene, storageScenes } from './scenes/storage.ts'
import { transactionScenes } from './scenes/transactions.ts'
import type { Stage } from './stage.ts'

/** What plays at the same time, beside the long scenes. */
const ACTS: readonly (readonly Scene[])[] = [
  [...groupScenes, ...transactionScenes, ...hostileScenes, neverReadScene],
  // Its commands fail if the cluster scene kills the broker that they use.
  [queueScene],
  [crowdScene, ...adminScenes, ...schemaScenes],
  storageScenes,
  [slowDiskScene, writeBehindScene],
  securityScenes
]

export interface Stirred {
  readonly problems: readonly string[]
  /** What this machine has no means for, with the reason. */
  readonly skipped: readonly string[]
}

/** Lets everything happen to the broker that any panel shows: about two minutes. */
export async function stir(stage: Stage): Promise<Stirred> {
  const problems: string[] = []
  const skipped: string[] = []
  const play = async (scene: Scene): Promise<void> => {
    const reason = scene.whyNot?.(stage) ?? null
    if (reason !== null) return void skipped.push(`${scene.name}: ${reason}`)
    const beganMs = performance.now()
    try {
      await scene.run(stage)
      stage.say(`${scene.name}: ${((performance.now() - beganMs) / 1000).toFixed(1)} s`)
    } catch (error) {
      problems.push(`the scene '${scene.name}' failed: ${(error as Error).message}`)
    }
  }
  for (const scene of restartScenes) await play(scene)
  const long = longScenes.map(play)
  for (const act of ACTS) {
    await Promise.all(act.map(play))
    // The crowd leaves no connection for other brokers.
    if (act.includes(crowdScene)) long.push(...clusterScenes.map(play))
  }
  await Promise.all(long)
  await play(replacedLeaderScene)
  return { problems, skipped }
}
