import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { type AclRule, Authorizer, type Operation, RuleSet, ruleKey } from '../../src/acl/index.ts'
import { fenceAcls, fencesOf, grantAcls, grantedAcls } from '../../src/mirror/index.ts'

const NAMES = ['a', 'ab', 'b']
const OPERATIONS: Operation[] = ['READ', 'WRITE', 'DESCRIBE', 'DESCRIBE_CONFIGS', 'DELETE']
const RESOURCES = [
  ...NAMES.flatMap(name => [{ type: 'TOPIC', name } as const, { type: 'GROUP', name } as const]),
  { type: 'CLUSTER', name: 'kafka-cluster' } as const
]
const acl = fc
  .record({
    resourceType: fc.constantFrom('TOPIC', 'GROUP', 'CLUSTER'),
    resourceName: fc.constantFrom(...NAMES, '*'),
    patternType: fc.constantFrom('LITERAL', 'PREFIXED'),
    principal: fc.constantFrom('User:app', 'User:*'),
    host: fc.constant('*'),
    operation: fc.constantFrom<AclRule['operation']>(...OPERATIONS, 'ALL'),
    permission: fc.constantFrom('ALLOW', 'DENY')
  })
  .map(
    (rule): AclRule =>
      rule.resourceType === 'CLUSTER' ? { ...rule, resourceName: 'kafka-cluster', patternType: 'LITERAL' } : rule
  )
const source = fc.record({ existing: fc.array(acl, { maxLength: 5 }), isOpen: fc.boolean(), isHidden: fc.boolean() })
const RUNS = { numRuns: 500, seed: 1 }

function aclsOf(list: readonly AclRule[], isOpen: boolean | null) {
  const rules = new RuleSet()
  for (const rule of list) rules.add(rule)
  return { rules, isOpen }
}

/** Everything that the user may do, as "OPERATION TYPE NAME". */
function rightsOf(user: string, list: readonly AclRule[], allowsUnruled: boolean): string[] {
  const authorizer = new Authorizer({ rules: aclsOf(list, null).rules, superUsers: new Set(), allowsUnruled })
  return RESOURCES.flatMap(resource =>
    OPERATIONS.filter(each => authorizer.decide({ principal: `User:${user}`, host: '' }, each, resource).isAllowed).map(
      each => `${each} ${resource.type} ${resource.name}`
    )
  )
}

test("a grant and its removal change no other user's access", async () => {
  const property = fc.property(source, ({ existing, isOpen, isHidden }) => {
    const known = isHidden ? null : isOpen
    const added = grantAcls(aclsOf(existing, known), 'User:mirror')
    const after = [...existing, ...added]
    for (const user of ['app', 'other']) expect(rightsOf(user, after, isOpen)).toEqual(rightsOf(user, existing, isOpen))
    if ((isOpen || !isHidden) && existing.every(({ permission }) => permission === 'ALLOW')) {
      const needed = NAMES.flatMap(name => [`READ TOPIC ${name}`, `DESCRIBE GROUP ${name}`])
      expect(rightsOf('mirror', after, isOpen)).toEqual(
        expect.arrayContaining([...needed, 'DESCRIBE_CONFIGS CLUSTER kafka-cluster'])
      )
    }
    expect(grantAcls(aclsOf(after, known), 'User:mirror')).toEqual([])
    expect(grantedAcls(aclsOf(after, known), 'User:mirror')).toEqual({ granted: added, others: [] })
  })
  await fc.assert(property, RUNS)
})

test("a fence takes away only the writes to its topic, and its removal keeps the operator's ACLs", async () => {
  const property = fc.property(source, fc.constantFrom(...NAMES), ({ existing, isOpen, isHidden }, topic) => {
    const known = isHidden ? null : isOpen
    const added = fenceAcls(aclsOf(existing, known), 'm', topic)
    fc.pre(added !== null)
    const after = [...existing, ...added]
    for (const user of ['app', 'other']) {
      const kept = rightsOf(user, existing, isOpen).filter(right => right !== `WRITE TOPIC ${topic}`)
      expect(rightsOf(user, after, isOpen)).toEqual(kept)
    }
    expect(fenceAcls(aclsOf(after, known), 'm', topic)).toEqual([])
    expect(fencesOf(aclsOf(after, known), 'm').get(topic) ?? []).toEqual(added)
    const granted = [...after, ...grantAcls(aclsOf(after, known), 'User:mirror')]
    const removed = new Set(fencesOf(aclsOf(granted, known), 'm').get(topic)?.map(ruleKey))
    const unfenced = granted.filter(rule => !removed.has(ruleKey(rule)))
    expect(rightsOf('app', unfenced, isOpen)).toEqual(rightsOf('app', existing, isOpen))
    expect(fencesOf(aclsOf(after, known), 'other').size).toBe(0)
    expect(existing.map(ruleKey).filter(key => added.some(rule => ruleKey(rule) === key))).toEqual([])
  })
  await fc.assert(property, RUNS)
})
