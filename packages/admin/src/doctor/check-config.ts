// `doctor` checks: unknown, unsafe or differing settings in the configuration file, the running brokers and topics.
import { findUnsafeSettings, type UnsafeSetting } from './config-rules.ts'
import type { BrokerFacts, Config, DoctorFacts, FileFacts, Settings, TopicFacts } from './facts.ts'
import { type Finding, failed, ok, skipped, warning } from './finding.ts'

const CHECK = 'config'
/** Kafka's value for "unlimited", which is MAX_SAFE_INTEGER here. */
const LONG_MAX_TEXT = '9223372036854775807'
const AUTHORIZER = 'authorizer.class.name'

/** Checks the configuration file, if given, and every broker's effective settings. */
export function checkConfig({ file, brokers }: DoctorFacts): Finding[] {
  const ofFile = file === null ? [] : checkFile(file, brokers)
  const ofBrokers = brokers.flatMap(checkBroker)
  const found = [...ofFile, ...ofBrokers, ...checkAuthorizers(brokers)]
  return found.length > 0 ? found : [skipped(CHECK, 'no broker responds, and --config is not given')]
}

function checkBroker({ id, settings }: BrokerFacts): Finding[] {
  if (settings === null) return []
  const where = `broker ${id}`
  // The advertised-listener check reports which broker responded instead.
  if (settings.error !== null) return [skipped(CHECK, `${where}: DescribeConfigs failed: ${settings.error.message}`)]
  return checkSettings(where, settings.value)
}

/** `reported` lists the findings that were already reported for the running broker. */
function checkSettings(where: string, settings: Settings, reported: readonly UnsafeSetting[] = []): Finding[] {
  const unsafe = findUnsafeSettings(settings).filter(({ found }) => !reported.some(setting => setting.found === found))
  if (unsafe.length === 0 && reported.length > 0) return []
  if (unsafe.length === 0) return [ok(CHECK, `${where}: none of its ${settings.size} settings is unsafe`)]
  return unsafe.map(({ state, found, wayOut }) => {
    return (state === 'failed' ? failed : warning)(CHECK, `${where}: ${found}`, wayOut)
  })
}

/** ACLs are cluster-wide, but each broker's own setting decides whether it enforces them. */
function checkAuthorizers(brokers: readonly BrokerFacts[]): Finding[] {
  const known = brokers.filter(({ settings }) => settings?.value)
  const hasOne = ({ settings }: BrokerFacts): boolean => (settings?.value?.get(AUTHORIZER) ?? '') !== ''
  const model = known.find(hasOne)
  if (model === undefined) return []
  return known
    .filter(broker => !hasOne(broker))
    .map(({ id }) => {
      const found = `broker ${id} has no ${AUTHORIZER}, unlike broker ${model.id}: ACLs are not enforced for the partitions that broker ${id} leads`
      return warning(CHECK, found, `restart broker ${id} with the authorizer settings of broker ${model.id}`)
    })
}

function checkFile({ path, config }: FileFacts, brokers: readonly BrokerFacts[]): Finding[] {
  if (config.error !== null) return problemsOf(config.error).map(problem => fileProblem(path, problem))
  const running = brokers.find(({ id }) => id === config.value.values['node.id'])?.settings?.value
  return [
    ...checkSettings(path, settingsOf(config.value), running ? findUnsafeSettings(running) : []),
    ...compare(path, config.value, brokers)
  ]
}

/** The broker's ConfigErrors lists each problem separately. */
function problemsOf(error: Error & { readonly problems?: readonly string[] }): readonly string[] {
  return error.problems ?? [error.message]
}

/** The problem text includes its remedy, if there is one. */
function fileProblem(path: string, problem: string): Finding {
  const named = problem.includes(path) ? problem : `${path}: ${problem}`
  return failed(CHECK, named, 'correct it: a broker cannot start with this file')
}

/** Compares the file with the running broker that has its node.id. */
function compare(path: string, config: Config, brokers: readonly BrokerFacts[]): Finding[] {
  const id = config.values['node.id']
  const running = brokers.find(broker => broker.id === id)?.settings?.value
  if (!running) return [skipped(CHECK, `${path} is for broker ${id} (node.id), whose settings are unavailable`)]
  const settings = settingsOf(config)
  const differing = [...config.sources.keys()].flatMap(name => {
    const [configured, effective] = [settings.get(name), running.get(name)]
    if (configured === undefined || effective === undefined || isSame(configured, effective)) return []
    const found = `${name} is ${configured} in ${path}, but ${effective} on broker ${id}`
    return [
      warning(CHECK, found, 'restart the broker with this file, or find the override with `streambus config describe`')
    ]
  })
  return differing.length > 0 ? differing : [ok(CHECK, `the settings of broker ${id} match ${path}`)]
}

function isSame(a: string, b: string): boolean {
  return a === b || (a !== '' && b !== '' && Number(a) === Number(b))
}

/** Formatted like DescribeConfigs; unset settings are omitted. */
function settingsOf({ values }: Config): Settings {
  const entries = Object.entries(values).filter(([, value]) => value !== null && value !== undefined)
  return new Map(entries.map(([name, value]) => [name, textOf(value)]))
}

function textOf(value: unknown): string {
  if (Array.isArray(value)) return value.join(',')
  return value === Number.MAX_SAFE_INTEGER ? LONG_MAX_TEXT : String(value)
}

const TOPICS_CHECK = 'topics'

export function checkTopics({ metadata }: DoctorFacts): Finding[] {
  const topics = metadata?.value?.topics
  if (topics === undefined) return [skipped(TOPICS_CHECK, 'metadata is unavailable')]
  if (topics.error !== null) return [skipped(TOPICS_CHECK, `DescribeConfigs failed: ${topics.error.message}`)]
  const found = topics.value.flatMap(checkTopic)
  return found.length > 0 ? found : [ok(TOPICS_CHECK, `${topics.value.length} with setting overrides, none unsafe`)]
}

function checkTopic({ name, replicas, settings }: TopicFacts): Finding[] {
  const found: Finding[] = []
  const least = Number(settings.get('min.insync.replicas') ?? 1)
  if (least > replicas) {
    const what = `${name}: min.insync.replicas=${least} with ${replicas} replicas: it is capped at ${replicas}`
    found.push(
      warning(TOPICS_CHECK, what, `add replicas with \`streambus cluster reassign ${name} --replicas ${least}\``)
    )
  }
  if (settings.get('flush.policy') === 'os') {
    const what = `${name}: flush.policy=os: acks=all is acknowledged before fsync`
    found.push(warning(TOPICS_CHECK, what, 'set it to synced, unless you accept losing records on power loss'))
  }
  const isDeleted = (settings.get('cleanup.policy') ?? 'delete').includes('delete')
  const none = ['retention.ms', 'retention.bytes'].find(key => settings.get(key) === '0')
  if (isDeleted && none !== undefined) {
    const what = `${name}: ${none}=0: records are deleted as soon as their segment rolls`
    found.push(warning(TOPICS_CHECK, what, 'set it to the retention you need; -1 means unlimited'))
  }
  return found
}
