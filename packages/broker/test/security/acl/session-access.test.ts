import { type AclRule, Authorizer, RuleSet } from '@streambus/admin/acl'
import { expect, test } from 'vitest'
import { sessionAccessFactory } from '../../../src/security/acl/session-access.ts'
import type { Session } from '../../../src/security/session.ts'

const READ_T: AclRule = {
  resourceType: 'TOPIC',
  resourceName: 't',
  patternType: 'LITERAL',
  principal: 'User:ann',
  host: '*',
  operation: 'READ',
  permission: 'ALLOW'
}

function open() {
  const rules = new RuleSet()
  const asked: string[] = []
  const accessOf = sessionAccessFactory(new Authorizer({ rules, superUsers: new Set(), allowsUnruled: false }), {
    decided: ({ session, operation, name, decision }) =>
      void asked.push(`${session.principal} ${operation} ${name} ${decision.isAllowed}`)
  })
  const session: Session = {
    connectionId: 1,
    principal: 'User:ann',
    host: '10.0.0.1',
    port: 1,
    software: null,
    listener: 'PLAINTEXT',
    advertised: { host: 'b', port: 1 }
  }
  return { rules, asked, accessOf, session }
}

test('a decision is cached until an ACL or the principal changes', () => {
  const { rules, accessOf, session } = open()
  const mayRead = (): boolean => accessOf(session).isAllowed('READ', 'TOPIC', 't')
  expect(mayRead()).toBe(false)
  rules.add(READ_T)
  expect([mayRead(), mayRead()]).toEqual([true, true])
  session.principal = 'User:bob'
  expect(mayRead()).toBe(false)
  session.principal = 'User:ann'
  expect(mayRead()).toBe(true)
  rules.delete(READ_T)
  expect(mayRead()).toBe(false)
})

test('reports every isAllowed check, and no wouldAllow check', () => {
  const { asked, accessOf, session } = open()
  const access = accessOf(session)
  access.wouldAllow('DESCRIBE', 'TOPIC', 'x')
  access.isAllowed('READ', 'TOPIC', 't')
  access.isAllowed('READ', 'TOPIC', 't')
  expect(asked).toEqual(['User:ann READ t false', 'User:ann READ t false'])
})

test('bounds the cache when a client sends many resource names', () => {
  const { rules, accessOf, session } = open()
  rules.add(READ_T)
  const access = accessOf(session)
  for (let i = 0; i < 25_000; i++) expect(access.isAllowed('READ', 'TOPIC', `x${i}`)).toBe(false)
  expect(access.isAllowed('READ', 'TOPIC', 't')).toBe(true)
})
