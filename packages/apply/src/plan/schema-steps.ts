// A planned change in the schema registry.
import type { Registry } from '@streambus/admin'
import type { Located } from '../spec.ts'
import type { Change } from './plan.ts'

/** One change to the registry. `run` takes the registry as a parameter, so that a dry run can use a copy. */
export interface SchemaStep extends Located {
  readonly change: Change | null
  run(registry: Registry): Promise<void>
}
