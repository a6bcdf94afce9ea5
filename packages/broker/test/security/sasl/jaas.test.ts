import { expect, test } from 'vitest'
import { usersOfJaas } from '../../../src/security/sasl/jaas.ts'

const MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule'

test('users are parsed among other options', () => {
  const line = `${MODULE} required username="admin" password="a" user_admin="a;b" user_bob='c d' user_eve=e\\n;`
  expect([...(usersOfJaas(line) as ReadonlyMap<string, string>)]).toEqual([
    ['admin', 'a;b'],
    ['bob', 'c d'],
    ['eve', 'e\\n']
  ])
  const quoted = `${MODULE} required\n  user_ann="say \\"hi\\"";`
  expect((usersOfJaas(quoted) as ReadonlyMap<string, string>).get('ann')).toBe('say "hi"')
})

test('an entry for another login module is rejected without quoting it', () => {
  const { problem } = usersOfJaas('user_ann="secret"') as { readonly problem: string }
  expect(problem).toMatch(/must begin with/)
  expect(problem).not.toContain('secret')
})

test('comments, quoted names and escapes are those of Java', () => {
  const line = `/* a */ ${MODULE} required /* user_old="x" */ "user_a@b" = "/* \\t\\101 //" // user_gone="y"\n user_c=d; // end`
  expect([...(usersOfJaas(line) as ReadonlyMap<string, string>)]).toEqual([
    ['a@b', '/* \tA //'],
    ['c', 'd']
  ])
})

test.each(['user_a="secret', 'user_a secret', '# user_a="secret"', '/* user_a="secret"', '; user_a="secret"'])(
  'the malformed options %s are rejected without quoting them',
  options => {
    expect(usersOfJaas(`${MODULE} required ${options}`)).toEqual({ problem: expect.not.stringContaining('secret') })
  }
)
