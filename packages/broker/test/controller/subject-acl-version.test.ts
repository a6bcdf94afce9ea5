import { expect, test } from 'vitest'
import { versionNeededBy } from '../../src/metadata/records.ts'

test('only an ACL on a subject needs a raised metadata.version', () => {
  const rule = {
    resourceName: 'a',
    patternType: 'LITERAL',
    principal: 'User:a',
    host: '*',
    operation: 'READ',
    permission: 'DENY'
  } as const
  const types = ['TOPIC', 'SUBJECT'] as const
  expect(types.map(resourceType => versionNeededBy({ type: 'acl', rule: { ...rule, resourceType } }))).toEqual([0, 1])
})
