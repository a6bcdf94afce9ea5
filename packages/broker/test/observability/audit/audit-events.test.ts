import { apis, Errors, exportMetadataApi, holdCommitsApi } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { isLoggableSetting } from '../../../src/config/describe.ts'
import { MetadataState } from '../../../src/metadata/image.ts'
import type { TrackedRequest } from '../../../src/net/pipeline/request-reporter.ts'
import { AuditEvents } from '../../../src/observability/audit/audit-events.ts'
import { AUDITED_APIS } from '../../../src/observability/audit/audited-changes.ts'
import type { AuditFields } from '../../../src/security/audit/chain.ts'
import type { Authentication } from '../../../src/security/sasl/authentication.ts'
import { ANONYMOUS, type Session } from '../../../src/security/session.ts'
import { strictTasks } from '../../strict-tasks.ts'
import { ManualClock } from '../manual-clock.ts'

const ALL = Object.values(apis)
const NO_ERROR = { errorCode: 0, errorMessage: null }
const REJECTED = { errorCode: Errors.POLICY_VIOLATION.code, errorMessage: null }

const SERVED = [...ALL, exportMetadataApi, holdCommitsApi]
const keyOf = (name: string): number => SERVED.find(api => api.name === name)?.key ?? -1

function setup(principal = 'User:ann') {
  const lines: AuditFields[] = []
  const clock = new ManualClock()
  const image = new MetadataState()
  const write = (event: string, outcome: string, fields: AuditFields): void =>
    void lines.push({ event, outcome, ...fields })
  const events = new AuditEvents({
    write,
    clock,
    tasks: strictTasks(clock),
    withAllowed: false,
    isShown: isLoggableSetting
  })
  const reporter = events.requests(SERVED, image)
  const session = { principal, host: '10.0.0.9', connectionId: 3 } as Session
  const change = (name: string, request: object, response: object): AuditFields | undefined => {
    const track = { apiKey: keyOf(name), session, clientId: 'cli', correlationId: 4 } as TrackedRequest
    reporter.started(track, request)
    reporter.finished(track, response)
    return lines.at(-1)
  }
  return { events, lines, clock, image, change }
}

test('every API whose name implies a change is audited', () => {
  const changing = /^(Create|Delete|Alter|Incremental|Update|Elect|Register|Unregister|Write|Add|Remove|OffsetDelete)/
  const ofProducers = ['AddPartitionsToTxn', 'AddOffsetsToTxn']
  const names = ALL.map(({ name }) => name).filter(name => changing.test(name) && !ofProducers.includes(name))
  expect(names.filter(name => !AUDITED_APIS.has(name))).toEqual([])
  expect(names).toContain('RemoveRaftVoter')
})

test('ACL changes are audited as text, including rejected and deleted ACLs', () => {
  const { change } = setup()
  const rule = { resourceType: 2, resourceName: 'ord', principal: 'User:*', host: '10.1.1.1', operation: 3 }
  const creations = [
    { ...rule, resourcePatternType: 4, permissionType: 2 },
    { ...rule, resourcePatternType: 3, permissionType: 3, host: '*' }
  ]
  expect(change('CreateAcls', { creations }, { results: [NO_ERROR, REJECTED] })).toMatchObject({
    event: 'change',
    outcome: 'refused',
    api: 'CreateAcls',
    principal: 'User:ann',
    host: '10.0.0.9',
    request_id: '3-4',
    errors: ['POLICY_VIOLATION'],
    changes: [
      'added: User:* must not read topics that begin with ord from 10.1.1.1',
      'added: User:* may read topic ord: rejected, POLICY_VIOLATION'
    ]
  })
  const filter = { resourceTypeFilter: 1, resourceNameFilter: null, patternTypeFilter: 1, principalFilter: 'User:*' }
  const matchingAcls = [{ ...NO_ERROR, ...rule, patternType: 3, permissionType: 3 }]
  const filters = [{ ...filter, hostFilter: null, operation: 1, permissionType: 1 }]
  expect(change('DeleteAcls', { filters }, { filterResults: [{ ...NO_ERROR, matchingAcls }] })).toMatchObject({
    changes: ['deleted: ACLs of User:* for everything', 'deleted: User:* may read topic ord from 10.1.1.1']
  })
})

test('user and config changes are audited without credentials and secrets', () => {
  const { change, image, lines } = setup()
  const secret = Buffer.from('pa55word')
  const upsertion = { mechanism: 2, iterations: 4096, salt: secret, saltedPassword: secret }
  const stored = { salt: '', iterations: 4096, storedKey: '', serverKey: '' }
  for (const name of ['old', 'gone']) image.scramUsers.set(name, 'SCRAM-SHA-512', stored)
  for (const name of ['half', 'gone']) image.scramUsers.set(name, 'SCRAM-SHA-256', stored)
  const upsertions = ['new', 'old', 'half'].map(name => ({ name, ...upsertion }))
  const deletions = [1, 2].map(mechanism => ({ name: 'gone', mechanism }))
  const results = ['gone', 'new', 'old', 'half'].map(user => ({ user, ...NO_ERROR }))
  expect(change('AlterUserScramCredentials', { deletions, upsertions }, { results })?.['changes']).toEqual([
    'user gone: password for SCRAM-SHA-256 deleted',
    'user gone: deleted',
    'user new: added, with a password for SCRAM-SHA-512',
    'user old: password for SCRAM-SHA-512 changed',
    'user half: password for SCRAM-SHA-512 added'
  ])
  const configs = [
    { name: 'log.retention.ms', configOperation: 0, value: '1000' },
    { name: 'ssl.keystore.key', configOperation: 0, value: 'pa55word' },
    { name: 'ssl.keystore.kye', configOperation: 0, value: 'pa55word' },
    { name: 'message.max.bytes', configOperation: 1, value: null }
  ]
  const resources = [{ resourceType: 4, resourceName: '', configs }]
  const responses = [{ ...NO_ERROR, resourceType: 4, resourceName: '' }]
  const settings = change('IncrementalAlterConfigs', { resources, validateOnly: true }, { responses })
  expect(settings).toMatchObject({
    validate_only: true,
    changes: [
      'every broker: log.retention.ms=1000',
      'every broker: ssl.keystore.key=(hidden)',
      'every broker: ssl.keystore.kye=(hidden)',
      'every broker: message.max.bytes deleted'
    ]
  })
  expect(JSON.stringify(lines)).not.toMatch(/pa55word/)
})

test('changes of quotas, voters and brokers are audited', () => {
  const { change } = setup()
  const ops = [
    { key: 'producer_byte_rate', value: 1000, remove: false },
    { key: 'request_percentage', value: 0, remove: true }
  ]
  const entity = [
    { entityType: 'user', entityName: 'ann' },
    { entityType: 'client-id', entityName: null }
  ]
  const quotas = change('AlterClientQuotas', { entries: [{ entity, ops }] }, { entries: [{ ...NO_ERROR, entity }] })
  expect(quotas?.['changes']).toEqual(['user ann, each client id: producer_byte_rate=1000, request_percentage deleted'])
  const voter = { clusterId: null, voterId: 3, voterDirectoryId: '' }
  expect(change('RemoveRaftVoter', voter, NO_ERROR)?.['changes']).toEqual(['broker 3: removed as a voter'])
  expect(change('UnregisterBroker', { brokerId: 3 }, NO_ERROR)?.['changes']).toEqual(['broker 3: unregistered'])
})

test('each change by a user is audited in full; rejected and anonymous repetitions are aggregated', () => {
  const groupsNames = Array.from({ length: 250 }, (_, i) => `g${i}`)
  const response = { results: groupsNames.map(groupId => ({ groupId, errorCode: 0 })) }
  const named = setup()
  for (let i = 0; i < 2; i++) named.change('DeleteGroups', { groupsNames }, response)
  expect(named.lines.map(({ changes }) => (changes as string[]).length)).toEqual([100, 100, 50, 100, 100, 50])
  const unauthorized = setup()
  const denied = { results: [{ groupId: 'g', errorCode: Errors.GROUP_AUTHORIZATION_FAILED.code }] }
  for (let i = 0; i < 100; i++) unauthorized.change('DeleteGroups', { groupsNames: ['g'] }, denied)
  expect(unauthorized.lines).toMatchObject([{ changes: ['group g: deleted: rejected, GROUP_AUTHORIZATION_FAILED'] }])
  const stranger = setup(ANONYMOUS)
  for (let i = 0; i < 100; i++) stranger.change('DeleteGroups', { groupsNames: ['g'] }, { results: [] })
  expect(stranger.lines).toHaveLength(1)
  stranger.clock.advance(60_000)
  expect(stranger.lines.at(-1)).toMatchObject({ changes: ['group g: deleted'], repeated: 99 })
})

test('a client that is closed before authenticating is audited, unless it only distrusts the broker certificate', () => {
  const { events, lines } = setup()
  const closed: string[] = []
  const acceptor = events.withConnectionAudit({
    opened() {},
    rejected() {},
    closed: (_, { detail }) => void closed.push(detail)
  })
  const session = { listener: 'L', host: '10.0.0.9', connectionId: 3 } as Session
  const pending = { isPending: true, mechanism: null } as Authentication
  const tlsError = "tls: the client's certificate is rejected: unable to get issuer certificate"
  acceptor.closed(session, { reason: 'tls', detail: tlsError, request: null })
  acceptor.closed(session, {
    reason: 'tls',
    detail: "tls: the client rejected this broker's certificate",
    request: null
  })
  acceptor.closed(
    { ...session, authentication: pending },
    { reason: 'policy', detail: 'policy: no name', request: null }
  )
  acceptor.closed({ ...session, authentication: pending }, { reason: 'client', detail: 'closed', request: null })
  expect(closed).toHaveLength(4)
  expect(lines).toMatchObject([
    { event: 'authentication_failed', listener: 'L', client_host: '10.0.0.9', mechanism: 'TLS', reason: tlsError },
    { event: 'authentication_failed', mechanism: 'none', reason: 'policy: no name' }
  ])
})

test("a standby's periodic requests are aggregated, unless they export secrets", () => {
  const { change, lines } = setup()
  for (let count = 0; count < 3; count++) {
    change('HoldCommits', { release: false, isPeriodic: true }, NO_ERROR)
    change('ExportMetadata', { includeRecords: true, isPeriodic: true }, NO_ERROR)
  }
  expect(lines.map(({ api }) => api)).toEqual(['HoldCommits', 'ExportMetadata', 'ExportMetadata', 'ExportMetadata'])
})
