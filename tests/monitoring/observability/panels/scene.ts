// Defines a scene of the dashboard test: a workload or fault that produces data for some panels.
import type { Stage } from './stage.ts'

export interface Scene {
  readonly name: string
  /** Why the scene cannot run on this machine, or null if it can. */
  readonly whyNot?: (stage: Stage) => string | null
  run(stage: Stage): Promise<void>
}
