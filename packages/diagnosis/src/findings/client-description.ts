// Adds the facts of a client to a finding, whichever rule matched: the limit that it hit, its errors and its past.
import { formatCount, formatDuration, listed, shellWord } from '@streambus/base/format'
import { CLIENT_INTERVAL_MS, type ClientSymptom, FAILURE_KINDS } from './client-facts.ts'
import { explainError, stepForLimit } from './errors.ts'
import { EXAMPLES_MAX, type Finding, isReader, type Subject } from './finding.ts'
import { lastedMsOf, sum } from './interval-counts.ts'

/** For each resource type of an ACL: the option of `streambus acl add`, and the kind of subject that its name is. */
const RESOURCES: Readonly<Record<string, readonly [option: string, kind?: Subject['kind']]>> = {
  TOPIC: ['--topic'],
  GROUP: ['--group', 'group'],
  TRANSACTIONAL_ID: ['--transactional-id', 'transaction'],
  CLUSTER: ['--cluster']
}

/** `parts` has the finding's main symptom as each broker has counted it. The details come from the first. */
export function withClientFacts(found: Finding, parts: readonly ClientSymptom[]): Finding {
  const latest = parts[0] as ClientSymptom
  const { limit, denial } = latest
  const [option, kind] = RESOURCES[denial?.type ?? ''] ?? []
  const facts = [reasonOf(latest), errorsOf(parts), pastOf(parts), originOf(found, parts)].filter(line => line !== '')
  const [headline = '', ...others] = found.evidence
  return {
    ...found,
    evidence: [headline, ...facts.slice(0, 1), ...others, ...facts.slice(1)],
    next: stepForLimit(limit?.setting ?? '') ?? grantOf(latest, option) ?? found.next,
    ...(denial !== undefined && kind !== undefined && { resource: { kind, name: denial.name } })
  }
}

/** The most specific reason that is known. Kafka's description of the error is the last resort. */
function reasonOf({ kind, limit, denial, message, detail, user }: ClientSymptom): string {
  if (limit !== undefined) return `${limit.actual}, but ${limit.setting} of ${limit.owner} is ${limit.value}.`
  if (denial !== undefined) {
    const resource = denial.type === 'CLUSTER' ? 'the cluster' : `${denial.type} ${denial.name}`
    return `The ACLs do not allow user ${user} to ${denial.operation} ${resource}.`
  }
  if (message !== undefined) return `The broker's message: ${message.replace(/\.?$/, '.')}`
  return FAILURE_KINDS.test(kind) ? explainError(errorOf(detail)).meaning : ''
}

/** The error name with which a symptom's `detail` begins. */
export function errorOf(detail: string): string {
  return detail.split(' ', 1)[0] as string
}

function grantOf({ denial, user }: ClientSymptom, option: string | undefined): string | undefined {
  if (denial === undefined || option === undefined || user === null) return undefined
  const resource = denial.type === 'CLUSTER' ? option : `${option} ${shellWord(denial.name)}`
  const command = `streambus acl add ${shellWord(user)} ${denial.operation.toLowerCase().replaceAll('_', '-')} ${resource}`
  return `If the client should have this permission, run \`${command}\`. An ACL that denies it takes precedence.`
}

/** Empty if all failures are alike, because the rule's own evidence then names them. */
function errorsOf(parts: readonly ClientSymptom[]): string {
  const byName = Map.groupBy(
    parts.flatMap(({ errors = [] }) => errors),
    ({ name }) => name
  )
  if (byName.size < 2) return ''
  const totals = Array.from(byName, ([name, list]) => ({ name, count: sum(list.map(({ count }) => count)) }))
  const texts = totals.sort((a, b) => b.count - a.count).map(({ name, count }) => `${formatCount(count)} × ${name}`)
  return `Its failed requests: ${listed(texts, EXAMPLES_MAX)}.`
}

function pastOf(parts: readonly ClientSymptom[]): string {
  const { kind, api, hasSeveralIds } = parts[0] as ClientSymptom
  const intervals = Math.max(...parts.map(part => part.intervals ?? 0))
  if (!FAILURE_KINDS.test(kind) || intervals === 0) return ''
  const runMs = 1000 * Math.max(...parts.map(({ run }) => run?.seconds ?? 0))
  const since = `It has been failing for ${formatDuration(Math.max(runMs, lastedMsOf(intervals + 1)))}.`
  const request = api === undefined ? 'request' : `${api} request`
  const latest = Math.min(...parts.map(({ successIntervals }) => successIntervals ?? Infinity))
  if (latest <= 1) return `${since} Some of its ${request}s still succeed.`
  if (latest < Infinity)
    return `${since} Its last successful ${request} was ${formatDuration(latest * CLIENT_INTERVAL_MS)} ago.`
  // A client that changes its id may have succeeded under an earlier one.
  const isKnown = !hasSeveralIds && parts.every(({ successIntervals }) => successIntervals === null)
  return isKnown ? `${since} No earlier ${request} of it is known to have succeeded.` : since
}

/** Identifies the client. A group's finding omits the user, because the Describe ACL on a group does not show users. */
function originOf(found: Finding, parts: readonly ClientSymptom[]): string {
  const { clientId, user, host } = parts[0] as ClientSymptom
  const hasSeveralIds = parts.some(part => part.hasSeveralIds || part.clientId !== clientId)
  const traits = [
    ...(clientId === '' ? [] : [hasSeveralIds ? `several client ids, such as ${clientId}` : `client id ${clientId}`]),
    ...(user === null || isReader(found) ? [] : [`user ${user}`]),
    ...(host === null ? [] : [`host ${host}`])
  ]
  return traits.length === 0 ? '' : `The client: ${traits.join('; ')}.`
}
