// Prepares `streambus start --apply`: validates the file before the broker starts, and applies it afterwards.
import { readFileSync } from 'node:fs'
import { loadSpec, startupHook } from '@streambus/apply'
import type { RunOptions } from '@streambus/broker'
import { startConfig } from '@streambus/broker/config'
import type { Call } from '../io.ts'
import { beforeSecure } from '../secure/before-secure.ts'

/** Loads the resource file, and returns the hook that applies it after startup. Throws SpecError and ConfigErrors. */
export async function applyHook(
  file: string,
  runOptions: RunOptions,
  call: Call<{ readonly brokers?: number; readonly secure?: boolean }>
): Promise<Pick<RunOptions, 'onStarted'>> {
  const { io, options } = call
  const spec = loadSpec(file, io.env)
  const settings = options.secure === true ? beforeSecure(runOptions) : runOptions
  const config = await startConfig({ ...settings, environment: io.env, readFile: path => readFileSync(path) })
  return { onStarted: await startupHook(spec, config, options.brokers) }
}
