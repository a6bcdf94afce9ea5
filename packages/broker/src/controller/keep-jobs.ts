// The controller's rules for the topic setting that keeps unfinished jobs from retention.
import { KEEP_JOBS_SETTING, keepsJobs } from '@streambus/protocol'
import type { MetadataImage } from '../metadata/image.ts'
import { metadataLevelOf, QUEUE_STATE_VERSION } from '../rpc/table.ts'
import { type ApiError, apiError } from './command-queue.ts'

/** Checks a topic's new or changed settings, and returns the settings to store. Passes an earlier error on. */
export function checkKeepJobs<Value extends string | null>(
  { protocolVersion }: Pick<MetadataImage, 'protocolVersion'>,
  configs: ReadonlyMap<string, Value> | ApiError
): ReadonlyMap<string, Value> | ApiError {
  const problem = keepJobsProblem(KEEP_JOBS_SETTING, protocolVersion)
  if ('errorCode' in configs || problem === null) return configs
  if (keepsJobs(configs)) return apiError('INVALID_CONFIG', problem)
  // `false` is the default. If it were stored, an earlier release would reject every later change of the topic.
  return new Map([...configs].filter(([key]) => key !== KEEP_JOBS_SETTING))
}

/** Why a cluster of this version cannot store the topic setting `name`, or null. */
export function keepJobsProblem(name: string, protocolVersion: number): string | null {
  if (name !== KEEP_JOBS_SETTING || protocolVersion >= QUEUE_STATE_VERSION) return null
  const requirement = `${name} requires metadata.version ${metadataLevelOf(QUEUE_STATE_VERSION)}`
  return `${requirement}: upgrade all brokers, then raise the version`
}
