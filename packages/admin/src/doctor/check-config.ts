// `doctor` checks: unknown, unsafe or differing settings in the configuration file, the running brokers and topics.
import { CLEANUP_PAUSE, UNTIL_REMOVED } from '@streambus/protocol'
import { type CheckResult, failed, ok, skipped, warning } from './check-result.ts'
import { findUnsafeSettings, type UnsafeSetting } from './config-rules.ts'
import type { BrokerFacts, Config, DoctorFacts, FileFacts, Settings, TopicFacts } from './facts.ts'

const CHECK = 'config'
/** Java's Long.MAX_VALUE, which means "unlimited" in Kafka. StreamBus uses MAX_SAFE_INTEGER instead. */
const LONG_MAX_TEXT = '9223372036854775807'
const AUTHORIZER_SETTING = 'authorizer.class.name'

/** Checks the configuration file, if given, and every broker's effective settings. */
export function checkConfig({ file, brokers }: DoctorFacts): CheckResult[] {
  const fileFindings = file === null ? [] : checkFile(file, brokers)
  const brokerFindings = brokers.flatMap(checkBroker)
  const findings = [...fileFindings, ...brokerFindings, ...checkAuthorizers(brokers)]
  return findings.length > 0 ? findings : [skipped(CHECK, 'no broker responds, and --config is not given')]
}

function checkBroker({ id, settings }: BrokerFacts): CheckResult[] {
  if (settings === null) return []
  const source = `broker ${id}`
  // If the error means that a different broker responded, the advertised-listener check reports that.
  if (settings.error !== null) return [skipped(CHECK, `${source}: DescribeConfigs failed: ${settings.error.message}`)]
  return checkSettings(source, settings.value)
}

/** Reports unsafe settings, except `reportedSettings`, which were already reported for the running broker. */
function checkSettings(
  source: string,
  settings: Settings,
  reportedSettings: readonly UnsafeSetting[] = []
): CheckResult[] {
  const unsafeSettings = findUnsafeSettings(settings).filter(
    ({ found }) => !reportedSettings.some(setting => setting.found === found)
  )
  if (unsafeSettings.length === 0 && reportedSettings.length > 0) return []
  if (unsafeSettings.length === 0) return [ok(CHECK, `${source}: none of its ${settings.size} settings is unsafe`)]
  return unsafeSettings.map(({ state, found, wayOut }) => {
    return (state === 'failed' ? failed : warning)(CHECK, `${source}: ${found}`, wayOut)
  })
}

/** ACLs are cluster-wide, but each broker's own setting decides whether it enforces them. */
function checkAuthorizers(brokers: readonly BrokerFacts[]): CheckResult[] {
  const describedBrokers = brokers.filter(({ settings }) => settings?.value)
  const hasAuthorizer = ({ settings }: BrokerFacts): boolean => (settings?.value?.get(AUTHORIZER_SETTING) ?? '') !== ''
  const enforcingBroker = describedBrokers.find(hasAuthorizer)
  if (enforcingBroker === undefined) return []
  return describedBrokers
    .filter(broker => !hasAuthorizer(broker))
    .map(({ id }) => {
      const message = `broker ${id} has no ${AUTHORIZER_SETTING}, unlike broker ${enforcingBroker.id}: ACLs are not enforced for the partitions that broker ${id} leads`
      return warning(
        CHECK,
        message,
        `restart broker ${id} with the authorizer settings of broker ${enforcingBroker.id}`
      )
    })
}

function checkFile({ path, config }: FileFacts, brokers: readonly BrokerFacts[]): CheckResult[] {
  if (config.error !== null) return problemsOf(config.error).map(problem => fileProblem(path, problem))
  const brokerSettings = brokers.find(({ id }) => id === config.value.values['node.id'])?.settings?.value
  return [
    ...checkSettings(path, settingsOf(config.value), brokerSettings ? findUnsafeSettings(brokerSettings) : []),
    ...compareWithBroker(path, config.value, brokers)
  ]
}

/** The separate problems of a ConfigErrors, or the message of any other error. */
function problemsOf(error: Error & { readonly problems?: readonly string[] }): readonly string[] {
  return error.problems ?? [error.message]
}

/** A finding for an error in the configuration file. `problem` already includes any specific remedy. */
function fileProblem(path: string, problem: string): CheckResult {
  const message = problem.includes(path) ? problem : `${path}: ${problem}`
  return failed(CHECK, message, 'correct it: a broker cannot start with this file')
}

/** Compares the file with the running broker that has its node.id. */
function compareWithBroker(path: string, config: Config, brokers: readonly BrokerFacts[]): CheckResult[] {
  const id = config.values['node.id']
  const brokerSettings = brokers.find(broker => broker.id === id)?.settings?.value
  if (!brokerSettings) return [skipped(CHECK, `${path} is for broker ${id} (node.id), whose settings are unavailable`)]
  const settings = settingsOf(config)
  const mismatches = [...config.sources.keys()].flatMap(name => {
    const fileValue = settings.get(name)
    const effectiveValue = brokerSettings.get(name)
    if (fileValue === undefined || effectiveValue === undefined || isSame(fileValue, effectiveValue)) return []
    const message = `${name} is ${fileValue} in ${path}, but ${effectiveValue} on broker ${id}`
    return [
      warning(
        CHECK,
        message,
        'restart the broker with this file, or find the override with `streambus config describe`'
      )
    ]
  })
  return mismatches.length > 0 ? mismatches : [ok(CHECK, `the settings of broker ${id} match ${path}`)]
}

function isSame(a: string, b: string): boolean {
  return a === b || (a !== '' && b !== '' && Number(a) === Number(b))
}

/** The file's settings, formatted as in a DescribeConfigs response. Unset settings are omitted. */
function settingsOf({ values }: Config): Settings {
  const entries = Object.entries(values).filter(([, value]) => value !== null && value !== undefined)
  return new Map(entries.map(([name, value]) => [name, textOf(value)]))
}

function textOf(value: unknown): string {
  if (Array.isArray(value)) return value.join(',')
  return value === Number.MAX_SAFE_INTEGER ? LONG_MAX_TEXT : String(value)
}

const TOPICS_CHECK = 'topics'

export function checkTopics({ metadata }: DoctorFacts): CheckResult[] {
  const topics = metadata?.value?.topics
  if (topics === undefined) return [skipped(TOPICS_CHECK, 'metadata is unavailable')]
  if (topics.error !== null) return [skipped(TOPICS_CHECK, `DescribeConfigs failed: ${topics.error.message}`)]
  const restoringTopics = metadata?.value?.restoringTopics ?? []
  const findings = [...topics.value.flatMap(checkTopic), ...restoringTopics.map(unfinishedRestore)]
  return findings.length > 0
    ? findings
    : [ok(TOPICS_CHECK, `${topics.value.length} with setting overrides, none unsafe`)]
}

function unfinishedRestore(name: string): CheckResult {
  const remedy = `if the restore has stopped, repeat it, or run \`streambus topic restores --cancel ${name}\``
  return warning(TOPICS_CHECK, `${name}: its restore is unfinished, so it is hidden from clients`, remedy)
}

function checkTopic({ name, replicas, settings }: TopicFacts): CheckResult[] {
  const findings: CheckResult[] = []
  const minIsr = Number(settings.get('min.insync.replicas') ?? 1)
  if (minIsr > replicas) {
    const message = `${name}: min.insync.replicas=${minIsr} with ${replicas} replicas: it is capped at ${replicas}`
    findings.push(
      warning(TOPICS_CHECK, message, `add replicas with \`streambus cluster reassign ${name} --replicas ${minIsr}\``)
    )
  }
  if (settings.get('flush.policy') === 'os') {
    const message = `${name}: flush.policy=os: acks=all is acknowledged before fsync`
    findings.push(warning(TOPICS_CHECK, message, 'set it to synced, unless you accept losing records on power loss'))
  }
  if (settings.get(CLEANUP_PAUSE)?.trim() === UNTIL_REMOVED) {
    const message = `${name}: retention and compaction are paused indefinitely, so the topic only grows`
    const command = `streambus topic alter ${name} --delete-config ${CLEANUP_PAUSE}`
    findings.push(warning(TOPICS_CHECK, message, `check its retention, and then run \`${command}\``))
  }
  const hasDeletePolicy = (settings.get('cleanup.policy') ?? 'delete').includes('delete')
  const zeroSetting = ['retention.ms', 'retention.bytes'].find(key => settings.get(key) === '0')
  if (hasDeletePolicy && zeroSetting !== undefined) {
    const message = `${name}: ${zeroSetting}=0: records are deleted as soon as their segment rolls`
    findings.push(warning(TOPICS_CHECK, message, 'set it to the retention you need; -1 means unlimited'))
  }
  return findings
}
