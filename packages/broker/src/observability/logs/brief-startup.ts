// Decides when a startup on a terminal prints a short greeting, and which log events the greeting replaces.
import type { Config } from '../../config/load.ts'

/** A startup is brief on a terminal, unless the operator has chosen a log level or a log format. */
export function isBriefStartup({ values, sources }: Config, isTerminal: boolean): boolean {
  return isTerminal && values['log.format'] === 'auto' && !sources.has('log.level')
}

/** An empty `./data` is normal on a first start, but an empty configured directory may be an unmounted disk. */
export function routineStartupEvents({ sources }: Config): ReadonlySet<unknown> {
  return new Set(['port_open', 'broker_started', ...(sources.has('log.dirs') ? [] : ['log_dir_new'])])
}
