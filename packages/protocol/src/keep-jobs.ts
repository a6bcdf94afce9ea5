// The topic setting that keeps the unfinished jobs of share groups from retention.

export const KEEP_JOBS_SETTING = 'streambus.retention.keep.unfinished.jobs'

/** `configs` are a topic's overrides. */
export function keepsJobs(configs: ReadonlyMap<string, string | null> | undefined): boolean {
  return configs?.get(KEEP_JOBS_SETTING)?.trim().toLowerCase() === 'true'
}
