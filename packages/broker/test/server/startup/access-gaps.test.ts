import { RuleSet } from '@streambus/admin/acl'
import { expect, test } from 'vitest'
import { accessControlWarnings } from '../../../src/config/authorizer.ts'
import { loadConfig } from '../../../src/config/load.ts'
import { ScramTable } from '../../../src/security/sasl/scram-table.ts'

const acls = new RuleSet()
const scramUsers = new ScramTable()
const gapsWith = async (flags: Record<string, string>) =>
  accessControlWarnings(await loadConfig({ flags }), { acls, scramUsers })
const AUTHORIZER = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' }

test('a broker warns if the cluster has ACLs or users that it does not enforce', async () => {
  expect(await gapsWith({})).toEqual([])
  acls.add({
    resourceType: 'TOPIC',
    resourceName: 't',
    patternType: 'LITERAL',
    principal: 'User:ann',
    host: '*',
    operation: 'READ',
    permission: 'ALLOW'
  })
  expect(await gapsWith({})).toEqual([expect.stringContaining('set authorizer.class.name')])
  expect(await gapsWith(AUTHORIZER)).toEqual([])
  const key = 'a2V5'
  scramUsers.set('ann', 'SCRAM-SHA-512', { iterations: 4096, salt: key, storedKey: key, serverKey: key })
  expect(await gapsWith(AUTHORIZER)).toEqual([expect.stringContaining('--secure')])
  expect(await gapsWith({ ...AUTHORIZER, 'admin.users': 'ann:read' })).toEqual([])
  expect(await gapsWith({ ...AUTHORIZER, listeners: 'SASL_PLAINTEXT://:9092,PLAINTEXT://127.0.0.1:9094' })).toEqual([])
})
