// Compares the authorizer with a reference model that scans a list of ACLs.
import {
  type AclRule,
  Authorizer,
  type Operation,
  type RequestOrigin,
  type ResourceType,
  RuleSet
} from '@streambus/admin/acl'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'

const PRINCIPALS = ['User:ann', 'User:bob', 'User:root']
const HOSTS = ['10.0.0.1', '10.0.0.2']
const NAMES = ['a', 'ab', 'abc', 'b', 'ba']
const TYPES: ResourceType[] = ['TOPIC', 'GROUP']
const OPERATIONS: Operation[] = ['READ', 'WRITE', 'DELETE', 'ALTER', 'DESCRIBE', 'DESCRIBE_CONFIGS', 'ALTER_CONFIGS']

const anyRule: fc.Arbitrary<AclRule> = fc.record({
  resourceType: fc.constantFrom(...TYPES),
  resourceName: fc.constantFrom(...NAMES, '*'),
  patternType: fc.constantFrom('LITERAL', 'PREFIXED'),
  principal: fc.constantFrom(...PRINCIPALS, 'User:*'),
  host: fc.constantFrom(...HOSTS, '*'),
  operation: fc.constantFrom(...OPERATIONS, 'ALL'),
  permission: fc.constantFrom('ALLOW', 'ALLOW', 'DENY')
})

interface AuthorizationRequest {
  readonly subject: RequestOrigin
  readonly operation: Operation
  readonly type: ResourceType
  readonly name: string
}

function matchesResource(rule: AclRule, { type, name }: AuthorizationRequest): boolean {
  if (rule.resourceType !== type) return false
  if (rule.patternType === 'PREFIXED') return name.startsWith(rule.resourceName)
  return rule.resourceName === '*' || rule.resourceName === name
}

function implied(operation: Operation): string[] {
  if (operation === 'DESCRIBE') return ['READ', 'WRITE', 'DELETE', 'ALTER']
  return operation === 'DESCRIBE_CONFIGS' ? ['ALTER_CONFIGS'] : []
}

/** The simplest implementation of Kafka's ACL semantics. */
function oracle(rules: readonly AclRule[], question: AuthorizationRequest, allowsUnruled: boolean): boolean {
  const { subject, operation } = question
  if (subject.principal === 'User:root') return true
  const about = rules.filter(rule => matchesResource(rule, question))
  if (about.length === 0) return allowsUnruled
  const own = about.filter(
    rule => ['User:*', subject.principal].includes(rule.principal) && ['*', subject.host].includes(rule.host)
  )
  const covers = (rule: AclRule, words: string[]): boolean => [operation, 'ALL', ...words].includes(rule.operation)
  if (own.some(rule => rule.permission === 'DENY' && covers(rule, []))) return false
  return own.some(rule => rule.permission === 'ALLOW' && covers(rule, implied(operation)))
}

function* requests(): Generator<AuthorizationRequest> {
  for (const principal of PRINCIPALS)
    for (const host of HOSTS)
      for (const operation of OPERATIONS)
        for (const type of TYPES)
          for (const name of NAMES) yield { subject: { principal, host }, operation, type, name }
}

test('matches the reference model for all principals, operations and resources', async () => {
  await fc.assert(
    fc.property(fc.array(anyRule, { maxLength: 12 }), fc.array(fc.nat(20)), fc.boolean(), (added, removed, isOpen) => {
      const rules = new RuleSet()
      for (const rule of added) rules.add(rule)
      for (const index of removed) {
        const rule = added[index]
        if (rule !== undefined) rules.delete({ ...rule })
      }
      const left = [...rules.all()]
      const authorizer = new Authorizer({ rules, superUsers: new Set(['User:root']), allowsUnruled: isOpen })
      for (const question of requests()) {
        const { subject, operation, type, name } = question
        const { isAllowed, reason, rule } = authorizer.decide(subject, operation, { type, name })
        expect({ question, isAllowed }).toEqual({ question, isAllowed: oracle(left, question, isOpen) })
        if (reason === 'rule') expect(matchesResource(rule as AclRule, question)).toBe(true)
      }
    })
  )
})

test('stores each ACL once, and removes deleted ACLs', async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(anyRule, fc.boolean()), { maxLength: 30 }), steps => {
      const rules = new RuleSet()
      const expected = new Map<string, AclRule>()
      for (const [rule, isAdded] of steps) {
        if (isAdded) rules.add({ ...rule })
        else rules.delete({ ...rule })
        if (isAdded) expected.set(JSON.stringify(rule), rule)
        else expected.delete(JSON.stringify(rule))
        expect(rules.has(rule)).toBe(isAdded)
      }
      expect(rules.size).toBe(expected.size)
      expect([...rules.all()]).toEqual(expect.arrayContaining([...expected.values()]))
    })
  )
})

test('reports whether an operation is allowed on any resource of a type', async () => {
  await fc.assert(
    fc.property(fc.array(anyRule, { maxLength: 8 }), fc.boolean(), (added, isOpen) => {
      const rules = new RuleSet()
      for (const rule of added) rules.add(rule)
      const authorizer = new Authorizer({ rules, superUsers: new Set(['User:root']), allowsUnruled: isOpen })
      // Only operations that no other operation implies, as in Kafka.
      for (const principal of PRINCIPALS) {
        const subject = { principal, host: '10.0.0.1' }
        // One name that no ACL matches, and one extension of each possible prefix.
        const names = [...NAMES, ...NAMES.map(name => `${name}~`), '~', '*~']
        const isPossible = names.some(name => authorizer.decide(subject, 'WRITE', { type: 'TOPIC', name }).isAllowed)
        expect(authorizer.allowsSomewhere(subject, 'WRITE', 'TOPIC')).toBe(isPossible)
      }
    })
  )
})

test('treats the Java and Node spellings of an IP address as equal', () => {
  const rules = new RuleSet()
  const rule = {
    resourceType: 'TOPIC',
    resourceName: 't',
    patternType: 'LITERAL',
    principal: 'User:ann',
    operation: 'READ',
    permission: 'ALLOW'
  } as const
  rules.add({ ...rule, host: '0:0:0:0:0:0:0:1' })
  rules.add({ ...rule, host: '10.0.0.7' })
  const authorizer = new Authorizer({ rules, superUsers: new Set(), allowsUnruled: false })
  const from = (host: string): boolean =>
    authorizer.decide({ principal: 'User:ann', host }, 'READ', { type: 'TOPIC', name: 't' }).isAllowed
  expect(['::1', '::ffff:10.0.0.7', '10.0.0.7', '::2', '10.0.0.8'].map(from)).toEqual([true, true, true, false, false])
})
