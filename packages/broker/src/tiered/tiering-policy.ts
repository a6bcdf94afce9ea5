// Checks the settings of tiered topics and backups against the state of the cluster, when the controller changes them.
import type { ConfigValues } from '../config/schema.ts'
import { CUT_COUNT_SETTINGS } from '../config/static-defaults.ts'
import { isExcludedFromBackup, topicValues } from '../config/topic.ts'
import { tieringProblem } from '../config/topic-tiering.ts'
import type { ConfigAlteration } from '../controller/controller.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { isManagedTopic } from '../metadata/topic-names.ts'
import { JOB_CONTROL_VERSION, metadataLevelOf, REMOTE_STORAGE_VERSION, TOPIC_RECOVERY_VERSION } from '../rpc/table.ts'

const ENABLE_SETTING = 'remote.storage.enable'
const BACKUP_SETTING = 'streambus.backup.enable'
const NO_STORE = 'there is no object store: set remote.storage.url on all brokers'

type Configs = ReadonlyMap<string, string>

export class TieringPolicy {
  readonly #image: MetadataImage
  readonly #settings: () => ConfigValues

  constructor(image: MetadataImage, settings: () => ConfigValues) {
    this.#image = image
    this.#settings = settings
  }

  /** Returns why the new or existing topic `name` cannot have these config overrides, or null if it can. */
  topicProblem(name: string, configs: Configs): string | null {
    const jobIdSetting = [...configs.keys()].find(key => key.startsWith('streambus.job.id.'))
    const jobIdProblem = jobIdSetting === undefined ? null : this.#versionProblem(jobIdSetting, JOB_CONTROL_VERSION)
    return jobIdProblem ?? this.#backupProblem(name, configs) ?? this.#tieringProblem(name, configs)
  }

  #backupProblem(name: string, configs: Configs): string | null {
    if (isManagedTopic(name) && isExcludedFromBackup(configs))
      return `${name} is internal and cannot be left out of backups`
    return configs.has(BACKUP_SETTING) ? this.#versionProblem(BACKUP_SETTING, TOPIC_RECOVERY_VERSION) : null
  }

  #tieringProblem(name: string, configs: Configs): string | null {
    const currentConfigs = this.#image.topicByName(name)?.configs
    if (!configs.has(ENABLE_SETTING) && currentConfigs?.has(ENABLE_SETTING) !== true) return null
    const values = topicValues(configs, this.#settings())
    const previousValues = currentConfigs === undefined ? null : topicValues(currentConfigs, this.#settings())
    const isEnabling = values[ENABLE_SETTING] && previousValues?.[ENABLE_SETTING] !== true
    return (isEnabling ? this.#enableProblem(name) : null) ?? tieringProblem(values, previousValues)
  }

  /** Returns why a config change is invalid, or null. `changes` has the new values, with null for a deletion. */
  alterationProblem({ resource, name }: ConfigAlteration, changes: ReadonlyMap<string, string | null>): string | null {
    if (resource === 'broker') return this.#brokerProblem(changes)
    if (resource !== 'topic') return null
    const configs = new Map(this.#image.topicByName(name)?.configs)
    for (const [key, value] of changes) {
      if (value === null) configs.delete(key)
      else configs.set(key, value)
    }
    return this.topicProblem(name, configs)
  }

  #enableProblem(name: string): string | null {
    if (isManagedTopic(name)) return `${name} is internal and cannot be tiered`
    if (this.#settings()['remote.storage.url'] === '') return `${ENABLE_SETTING} is true, but ${NO_STORE}`
    return this.#versionProblem(ENABLE_SETTING, REMOTE_STORAGE_VERSION)
  }

  #versionProblem(setting: string, version: number): string | null {
    if (this.#image.protocolVersion >= version) return null
    const level = metadataLevelOf(version)
    return `${setting} requires metadata.version ${level}: upgrade all brokers, then raise the version`
  }

  #brokerProblem(changes: ReadonlyMap<string, string | null>): string | null {
    const longLived = CUT_COUNT_SETTINGS.find(name => typeof changes.get(name) === 'string')
    const versionProblem = longLived === undefined ? null : this.#versionProblem(longLived, TOPIC_RECOVERY_VERSION)
    if (versionProblem !== null) return versionProblem
    const settingName = 'remote.log.storage.system.enable'
    if (changes.get(settingName)?.trim().toLowerCase() === 'true' && this.#settings()['remote.storage.url'] === '')
      return `${settingName} is true, but ${NO_STORE}`
    if (changes.get('log.cleanup.policy')?.includes('compact') !== true) return null
    for (const { name, configs } of this.#image.topics()) {
      if (
        configs.has(ENABLE_SETTING) &&
        !configs.has('cleanup.policy') &&
        topicValues(configs, this.#settings())[ENABLE_SETTING]
      )
        return `the tiered topic ${name} would inherit compaction: first set cleanup.policy=delete on it`
    }
    return null
  }
}
