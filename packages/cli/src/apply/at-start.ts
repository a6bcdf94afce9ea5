// Prepares `streambus start --apply`: validates the file before the broker starts, and applies it afterwards.
import { readFileSync } from 'node:fs'
import { applyAtStartup, checkBeforeStart, loadSpec } from '@streambus/apply'
import type { RunOptions } from '@streambus/broker'
import { startConfig } from '@streambus/broker/config'
import type { Call } from '../io.ts'
import { beforeSecure } from '../secure/before-secure.ts'

/** The default replication factor grows with the cluster up to this. */
const DEFAULT_REPLICAS_MAX = 3

/** Throws SpecError and ConfigErrors. */
export async function applyHook(
  file: string,
  given: RunOptions,
  call: Call<{ readonly brokers?: number; readonly secure?: boolean }>
): Promise<Pick<RunOptions, 'onStarted'>> {
  const { io, options } = call
  const spec = loadSpec(file, io.env)
  const settings = options.secure === true ? beforeSecure(given) : given
  const { values, sources, cluster } = await startConfig({
    ...settings,
    environment: io.env,
    readFile: path => readFileSync(path)
  })
  await checkBeforeStart(spec, options.brokers ?? (values['cluster.listener'] === 'none' ? 1 : Infinity))
  const seeds = Math.min(Math.max(cluster.seeds.length, 1), DEFAULT_REPLICAS_MAX)
  const defaultReplicas = sources.has('default.replication.factor') ? values['default.replication.factor'] : seeds
  return { onStarted: (admin, signal) => applyAtStartup(spec, admin, { defaultReplicas, signal }) }
}
