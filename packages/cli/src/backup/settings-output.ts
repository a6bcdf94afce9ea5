// Prints the settings that a restore has added, and those that the operator has to check.
import { CLEANUP_PAUSE, parsePause, UNTIL_REMOVED } from '@streambus/broker/config'
import type { RestoredSettings } from '@streambus/broker/restored-metadata'
import type { Io } from '../io.ts'

const TOPIC_NAMES_MAX = 10

export function printSettings(
  { stdout }: Io,
  { clusterDefaults, startupSettings, pausedTopics }: RestoredSettings
): void {
  if (clusterDefaults === null) {
    stdout.line("WARNING: this backup lacks the brokers' static topic defaults, such as log.retention.hours")
    stdout.line('  start with the old configuration, or set retention.ms on the topics: the built-in default is 7 days')
  } else if (Object.keys(clusterDefaults).length > 0) {
    stdout.line(`topic defaults kept from the old brokers' configuration: ${pairsText(clusterDefaults)}`)
    stdout.line('  they override configuration files; to remove one: streambus config delete broker default NAME')
  }
  if (Object.keys(startupSettings).length > 0)
    stdout.line(`not restored, so set them again when you start the brokers: ${pairsText(startupSettings)}`)
  const pauses = Object.entries(pausedTopics)
  for (const [pause, topics] of pauses) {
    const more = topics.length > TOPIC_NAMES_MAX ? ` and ${topics.length - TOPIC_NAMES_MAX} more` : ''
    const names = `${topics.slice(0, TOPIC_NAMES_MAX).join(', ')}${more}`
    stdout.line(`retention and compaction are paused ${pauseText(pause)}, so these topics only grow: ${names}`)
  }
  if (pauses.length === 0) return
  stdout.line(`  to change a pause: streambus topic alter TOPIC -c ${CLEANUP_PAUSE}=3d`)
  stdout.line(`  to end it: streambus topic alter TOPIC --delete-config ${CLEANUP_PAUSE}`)
}

function pauseText(pause: string): string {
  if (pause === UNTIL_REMOVED) return 'until you end the pause'
  return 'endMs' in (parsePause(pause) ?? {}) ? `until ${pause}` : `for ${pause} from the first start`
}

function pairsText(settings: Readonly<Record<string, string>>): string {
  return Object.entries(settings)
    .map(([name, value]) => `${name}=${value}`)
    .join(', ')
}
