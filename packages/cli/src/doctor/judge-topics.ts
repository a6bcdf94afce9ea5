// `doctor` check: unsafe topic settings.
import { type Finding, ok, skipped, warning } from './finding.ts'
import type { Gathered, TopicFacts } from './gathered.ts'

const CHECK = 'topics'

export function judgeTopics({ metadata }: Gathered): Finding[] {
  const topics = metadata?.value?.topics
  if (topics === undefined) return [skipped(CHECK, 'metadata is unavailable')]
  if (topics.error !== null) return [skipped(CHECK, `DescribeConfigs failed: ${topics.error.message}`)]
  const found = topics.value.flatMap(judgeTopic)
  return found.length > 0 ? found : [ok(CHECK, `${topics.value.length} with setting overrides, none unsafe`)]
}

function judgeTopic({ name, replicas, settings }: TopicFacts): Finding[] {
  const found: Finding[] = []
  const least = Number(settings.get('min.insync.replicas') ?? 1)
  if (least > replicas) {
    const what = `${name}: min.insync.replicas=${least} with ${replicas} replicas: it is capped at ${replicas}`
    found.push(warning(CHECK, what, `add replicas with \`streambus cluster reassign ${name} --replicas ${least}\``))
  }
  if (settings.get('flush.policy') === 'os') {
    const what = `${name}: flush.policy=os: acks=all is acknowledged before fsync`
    found.push(warning(CHECK, what, 'set it to synced, unless you accept losing records on power loss'))
  }
  const isDeleted = (settings.get('cleanup.policy') ?? 'delete').includes('delete')
  const none = ['retention.ms', 'retention.bytes'].find(key => settings.get(key) === '0')
  if (isDeleted && none !== undefined) {
    const what = `${name}: ${none}=0: records are deleted as soon as their segment rolls`
    found.push(warning(CHECK, what, 'set it to the retention you need; -1 means unlimited'))
  }
  return found
}
