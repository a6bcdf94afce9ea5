// Restricts the diagnosis to what a caller may describe.
import { CLUSTER_NAME } from '@streambus/admin/acl'
import type { Diagnosis, Finding, Incident } from '@streambus/diagnosis'
import type { HttpAccess } from '../../security/acl/http-access.ts'

type Access = Pick<HttpAccess, 'wouldAllow'>

const RESOURCE_TYPES = { topic: 'TOPIC', group: 'GROUP', queue: 'GROUP', transaction: 'TRANSACTIONAL_ID' } as const

/** The visible consequences of a hidden cause become incidents. */
export function visibleDiagnosis(diagnosis: Diagnosis, access: Access): Diagnosis {
  const incidents = diagnosis.incidents.flatMap((incident): Incident[] => {
    const { sinceMs } = incident
    const cause = visibleFinding(incident, access)
    const consequences = incident.consequences.flatMap(each => visibleFinding(each, access) ?? [])
    if (cause !== null) return [{ ...cause, sinceMs, consequences }]
    return consequences.map(each => ({ ...each, sinceMs, consequences: [] }))
  })
  return { ...diagnosis, incidents, hints: diagnosis.hints?.flatMap(each => visibleFinding(each, access) ?? []) }
}

/** Null if the caller may not see the subject. Without access to all facts, it gets only the rule's own evidence. */
function visibleFinding(finding: Finding, access: Access): Finding | null {
  const { subject, record, resource, withoutFacts } = finding
  const seesTopic = (name: string): boolean => access.wouldAllow('DESCRIBE', 'TOPIC', name)
  const topics = finding.topics.filter(seesTopic)
  const seesTopics = topics.length === finding.topics.length && (record === null || seesTopic(record.topic))
  const seesResource = resource === undefined || seesSubject({ subject: resource, clients: [] }, access)
  const isShown = seesSubject(finding, access)
  if (isShown && seesTopics && seesResource && seesJobError(finding, access)) return finding
  if (withoutFacts !== undefined)
    return visibleFinding({ ...finding, ...withoutFacts, withoutFacts: undefined }, access)
  if (!isShown) return null
  const hidden = seesTopics ? resource?.kind : 'topic'
  const evidence = [`The details are hidden, because the ACLs do not allow you to describe a ${hidden} concerned.`]
  const namesHiddenTopic = finding.topics.some(name => !seesTopic(name) && finding.next.includes(name))
  const next = subject.kind === 'client' || namesHiddenTopic ? 'Ask an operator for the details.' : finding.next
  return { ...finding, topics, evidence, next, record: null, resource: undefined }
}

/** Whether the caller may see a job's error message, which may quote the job's data. */
function seesJobError({ subject, topics, withoutFacts }: Finding, access: Access): boolean {
  if (subject.kind !== 'queue' || withoutFacts === undefined) return true
  return (
    access.wouldAllow('READ', 'GROUP', subject.name) && topics.every(each => access.wouldAllow('READ', 'TOPIC', each))
  )
}

function seesSubject(
  { subject: { kind, name }, clients }: Pick<Finding, 'subject' | 'clients'>,
  access: Access
): boolean {
  const seesClients = access.wouldAllow('DESCRIBE', 'CLUSTER', CLUSTER_NAME)
  if (kind === 'client') return seesClients
  // A caller who may describe a group may also see its members.
  if (clients.length > 0 && !seesClients && kind !== 'group' && kind !== 'queue') return false
  return kind === 'cluster' || kind === 'broker' || access.wouldAllow('DESCRIBE', RESOURCE_TYPES[kind], name)
}
