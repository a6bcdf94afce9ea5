// Starts and ends the cleanup pauses of topics (see config/cleanup-pause.ts), on the active controller.
import type { Clock } from '@streambus/base'
import type { PeriodicTask, PeriodicTasks } from '@streambus/base/scheduling'
import { CLEANUP_PAUSE, parsePause } from '../config/cleanup-pause.ts'
import type { MetadataImage, TopicImage } from '../metadata/image.ts'
import type { MetadataRecord } from '../metadata/records.ts'
import { metadataLevelOf, TOPIC_RECOVERY_VERSION } from '../rpc/table.ts'
import { apiError } from './command-queue.ts'
import type { Controller, ControllerOptions } from './controller.ts'

const CHECK_INTERVAL_MS = 2_000
const CHANGES_PER_CHECK_MAX = 1_000

export interface CleanupPausesOptions {
  readonly clock: Clock
  readonly tasks: PeriodicTasks
  readonly controller: Pick<Controller, 'image' | 'execute'>
  readonly isActiveController: () => boolean
  /** The time of RetentionClock, so that a jump of the wall clock does not end a pause. */
  readonly retentionNowMs: () => number
}

export class CleanupPauses {
  readonly #options: CleanupPausesOptions
  #task: PeriodicTask | null = null

  constructor(options: CleanupPausesOptions) {
    this.#options = options
  }

  start(): void {
    this.#task = this.#options.tasks.repeat(
      { name: 'cleanup_pauses', isCritical: false, intervalMs: CHECK_INTERVAL_MS },
      () => this.#check()
    )
  }

  stop(): void {
    this.#task?.stop()
  }

  async #check(): Promise<void> {
    const { controller, isActiveController } = this.#options
    if (!isActiveController() || this.#dueChanges().length === 0) return
    // The changes are computed again in the command queue, because an operator may have extended a pause meanwhile.
    // After a rejection, the topics stay paused and the next check retries.
    const ignore = (): void => {}
    await controller.execute('alter_configs', () => ({ records: this.#dueChanges(), respond: ignore }), ignore)
  }

  #dueChanges(): MetadataRecord[] {
    const records: MetadataRecord[] = []
    for (const topic of this.#options.controller.image.topics()) {
      const current = topic.configs.get(CLEANUP_PAUSE)
      if (current === undefined) continue
      const value = this.#nextValue(topic, current)
      if (value !== current)
        records.push({ type: 'config', resource: 'topic', name: topic.name, key: CLEANUP_PAUSE, value })
    }
    return records.slice(0, CHANGES_PER_CHECK_MAX)
  }

  /** A duration counts from when the topic can be read, which may be days after the restore that has set it. */
  #nextValue({ partitions }: TopicImage, current: string): string | null {
    const { clock, retentionNowMs } = this.#options
    const pause = parsePause(current)
    if (pause === null) return null
    if ('endMs' in pause) return pause.endMs <= retentionNowMs() ? null : current
    if (partitions.some(({ leader }) => leader === -1)) return current
    return new Date(Math.max(clock.wallMs(), retentionNowMs()) + pause.durationMs).toISOString()
  }
}

type ConfigRules = Pick<ControllerOptions, 'configProblem' | 'configChanges'>

/** Extends the controller's validation of configs, so that it rejects a pause that some brokers could ignore. */
export function withPauseRule(image: MetadataImage, rules: ConfigRules): ConfigRules {
  return {
    configProblem: (configs, topic) => rules.configProblem(configs, topic) ?? pauseProblem(image, topic, configs),
    configChanges(alteration, currentValues) {
      // AlterConfigs deletes every setting that it does not name, but a tool that sends it does not know of the pause.
      const replacedValues = new Map([...currentValues].filter(([name]) => name !== CLEANUP_PAUSE))
      const changes = rules.configChanges(alteration, alteration.isReplacement ? replacedValues : currentValues)
      const problem = 'errorCode' in changes ? null : pauseProblem(image, alteration.name, changes)
      return problem === null ? changes : apiError('INVALID_CONFIG', problem)
    }
  }
}

/** Why a user cannot pause `topic`, or null. A pause that a restore has set can be changed at any metadata.version. */
function pauseProblem(image: MetadataImage, topic: string, changes: ReadonlyMap<string, string | null>): string | null {
  if ((changes.get(CLEANUP_PAUSE) ?? '') === '' || image.protocolVersion >= TOPIC_RECOVERY_VERSION) return null
  if (image.configsOf('topic', topic).has(CLEANUP_PAUSE)) return null
  const command = `streambus feature set metadata.version=${metadataLevelOf(TOPIC_RECOVERY_VERSION)}`
  return `brokers of earlier releases would ignore ${CLEANUP_PAUSE}: upgrade all brokers, then run \`${command}\``
}
