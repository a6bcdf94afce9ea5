// The same questions for an Apache Kafka with the same rules: who is refused here has to be refused there.
import {
  createAclsApi,
  createTopicsApi,
  deleteAclsApi,
  findCoordinatorApi,
  type Input,
  offsetCommitApi
} from '@streambus/protocol'
import { Connection, parseBootstrap } from '@streambus/wire-client'
import { expect, test } from 'vitest'
import { OPERATION_CODES, PATTERN_CODES, PERMISSION_CODES, RESOURCE_CODES } from '../../src/security/acl/terms.ts'
import { REQUIRED_ACLS, requiredAclsOf, type ServedApi } from './required-acls.ts'
import { APIS, codesFor, codesIn, DENIALS, questionsOf, REQUESTS } from './rights-questions.ts'

/** With StandardAuthorizer and SASL PLAIN: the super user admin, and users q0 to q299 with the password q. */
const PEER = process.env['STREAMBUS_ACL_PEER'] ?? ''

const [address] = parseBootstrap(PEER || '127.0.0.1:1')
const connect = (username: string, password: string): Promise<Connection> => {
  if (address === undefined) throw new Error('STREAMBUS_ACL_PEER is empty')
  const login = { mechanism: 'PLAIN', username, password } as const
  return Connection.open({ address, clientId: 'rights', connectTimeoutMs: 60_000, security: { tls: null, login } })
}

/** After it the group belongs to the other protocol, which changes answers. */
const LAST: ServedApi = 'ConsumerGroupHeartbeat'
/** Comma separated, for a few of them. Default: all. */
const WANTED = process.env['STREAMBUS_ACL_APIS']?.split(',')

const QUESTIONS = (Object.keys(REQUIRED_ACLS) as ServedApi[])
  .filter(api => api !== 'ExportMetadata' && api !== 'HoldCommits')
  // These need g to be a share group, and in Kafka it is a classic group throughout.
  .filter(api => !api.includes('Share'))
  .filter(api => requiredAclsOf(api).length > 0 && (WANTED?.includes(api) ?? true))
  .sort((a, b) => Number(a === LAST) - Number(b === LAST))
  .flatMap(api => questionsOf(api).map(question => ({ api, ...question })))

/** Makes the group, unless it is there; its coordinator needs a while when it is the first. */
async function commitOffset(admin: Connection): Promise<void> {
  for (let attempt = 0; attempt < 100; attempt++) {
    await admin.send(findCoordinatorApi, { keyType: 0, coordinatorKeys: ['g'] })
    const answer = await admin.send(offsetCommitApi, REQUESTS.OffsetCommit.body as never, { version: 8 })
    if (codesIn(answer).every(code => code !== 15 && code !== 14 && code !== 16)) return
    await new Promise(resolve => setTimeout(resolve, 200))
  }
}

test.skipIf(PEER === '')(
  'Apache Kafka refuses the same: needs STREAMBUS_ACL_PEER=host:port of one',
  { timeout: 600_000 },
  async () => {
    const admin = await connect('admin', 'admin')
    const creations = QUESTIONS.flatMap(({ rules }, i) =>
      rules.map(rule => ({
        resourceType: RESOURCE_CODES[rule.resourceType],
        resourceName: rule.resourceName,
        resourcePatternType: PATTERN_CODES[rule.patternType],
        principal: `User:q${i}`,
        host: '*',
        operation: OPERATION_CODES[rule.operation],
        permissionType: PERMISSION_CODES[rule.permission]
      }))
    )
    const any = { resourceTypeFilter: 1, resourceNameFilter: null, patternTypeFilter: 1, principalFilter: null }
    // Those of an earlier run.
    await admin.send(deleteAclsApi, { filters: [{ ...any, hostFilter: null, operation: 1, permissionType: 1 }] })
    await admin.send(createAclsApi, { creations })
    const topic = { name: 't', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
    const wish: Input<Parameters<typeof createTopicsApi.request.encode>[1]> = { topics: [topic], timeoutMs: 30_000 }
    const differences: unknown[] = []
    for (const [i, { api, rules }] of QUESTIONS.entries()) {
      await admin.send(createTopicsApi, wish)
      await commitOffset(admin)
      const client = await connect(`q${i}`, 'q')
      const { version, body } = REQUESTS[api]
      const answer: unknown = await client.send(APIS.get(api) as never, body as never, { version }).catch(String)
      await client.close()
      const refusals = (codes: readonly number[]) => [...new Set(codes.filter(code => DENIALS.has(code)))]
      const [theirs, ours] = [refusals(codesIn(answer)), refusals(await codesFor(api, rules))]
      const what = rules.map(({ permission, operation, resourceType }) => `${permission} ${operation} ${resourceType}`)
      const isSame = typeof answer !== 'string' && theirs.join() === ours.join()
      if (!isSame) differences.push({ api, what, theirs: typeof answer === 'string' ? answer : theirs, ours })
    }
    await admin.close()
    expect(differences).toEqual([])
  }
)
