// Plays all scenes of the dashboard test on one broker, so that every panel gets data.
import type { Scene } from './scene.ts'
import { adminScenes } from './scenes/admin.ts'
import { clusterScenes, replacedLeaderScene } from './scenes/cluster.ts'
import { gatewayScene } from './scenes/gateway.ts'
import { groupScenes, longScenes } from './scenes/groups.ts'
import { crowdScene, hostileScenes, neverReadScene, writeBehindScene } from './scenes/hostile.ts'
import { queueScene } from './scenes/queues.ts'
import { restartScenes } from './scenes/restarts.ts'
import { schemaScenes } from './scenes/schemas.ts'
import { securityScenes } from './scenes/security.ts'
import { slowDiskScene, storageScenes, topicsScene } from './scenes/storage.ts'
import { transactionScenes } from './scenes/transactions.ts'
import type { Stage } from './stage.ts'

/** The scenes of each phase run concurrently, alongside the long scenes. */
const PHASES: readonly (readonly Scene[])[] = [
  [...groupScenes, ...transactionScenes, ...hostileScenes, neverReadScene],
  // The queue scene's commands would fail if the cluster scene killed their broker.
  [queueScene, gatewayScene],
  [crowdScene, ...adminScenes, ...schemaScenes],
  // A topic that is created on the full disk would have no leader.
  [topicsScene],
  storageScenes,
  [slowDiskScene, writeBehindScene],
  securityScenes
]

export interface SceneResults {
  readonly problems: readonly string[]
  /** The scenes that cannot run on this machine, with the reasons. */
  readonly skipped: readonly string[]
}

/** Takes about two minutes. */
export async function runScenes(stage: Stage): Promise<SceneResults> {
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
  for (const phase of PHASES) {
    await Promise.all(phase.map(play))
    // Other brokers join only after crowdScene, which uses up all connections.
    if (phase.includes(crowdScene)) long.push(...clusterScenes.map(play))
  }
  await Promise.all(long)
  await play(replacedLeaderScene)
  return { problems, skipped }
}
