// Loads the registry's code in stages. Node compiles and evaluates one import without yielding, so importing the whole
// package at once would block a broker's event loop, and with it every producer.
import type * as Package from './index.ts'

/** The imports in dependency order, so that each stage loads only a few modules. */
const STAGES: readonly (() => Promise<unknown>)[] = [
  () => import('./log/records.ts'),
  () => import('./registry/settings.ts'),
  () => import('./schema/avro/parse.ts'),
  () => import('./schema/avro/format.ts'),
  () => import('./schema/json/pattern.ts'),
  () => import('./schema/json/meta-schemas.ts'),
  () => import('./schema/json/validator.ts'),
  () => import('./schema/json/format.ts'),
  () => import('./schema/protobuf/parse.ts'),
  () => import('./schema/protobuf/from-descriptor.ts'),
  () => import('./schema/protobuf/options.ts'),
  () => import('./schema/protobuf/format.ts'),
  () => import('./registry/registry.ts'),
  () => import('./registry/register.ts')
]

/** Loads the package, and awaits `pause` between stages. `pause` must let the event loop poll for I/O. */
export async function loadRegistry(pause: () => Promise<void>): Promise<typeof Package> {
  for (const stage of STAGES) {
    await stage()
    await pause()
  }
  return import('./index.ts')
}
