import { expect, test } from 'vitest'
import { mappingProblem, principalMapper } from '../../../src/security/tls/principal-mapping.ts'

const SUBJECT = 'CN=Alice,OU=Sales,O=Acme\\, Inc,C=DE'

test.each([
  ['DEFAULT', 'User:CN=Alice,OU=Sales,O=Acme\\, Inc,C=DE'],
  ['', 'User:CN=Alice,OU=Sales,O=Acme\\, Inc,C=DE'],
  ['RULE:^CN=(.*?),OU=Sales.*$/$1/', 'User:Alice'],
  ['RULE:^CN=(.*?),OU=Other.*$/$1/,RULE:^CN=(.*?),(.*)$/$1@x/L, DEFAULT', 'User:alice@x'],
  ['RULE:CN=(.*?),.*/$1/U', 'User:ALICE'],
  ['RULE:CN=Alice/somebody/,DEFAULT', 'User:CN=Alice,OU=Sales,O=Acme\\, Inc,C=DE'],
  ['RULE:^CN=(.*?),OU=Other.*$/$1/', null],
  [String.raw`RULE:^CN=([\w-.]+),.*$/$1/`, 'User:Alice'],
  [String.raw`RULE:(?i)^cn=(\p{Alpha}++),ou=(?<unit>[a-z&&[^x]]*)\Q,O=\E.*\z/` + '${unit}-$1/', 'User:Sales-Alice'],
  [String.raw`RULE:^CN=(?>\w+)e,.*$/x/`, null],
  [String.raw`RULE:^CN\=(A)(?!x)[^,]*,.*$/$10\/$2\$/`, 'User:A0/$2$'],
  [String.raw`RULE:^.*\bC=..$/$0/L`, 'User:cn=alice,ou=sales,o=acme\\, inc,c=de'],
  ['RULE:.*/x/', 'User:xx']
])('%s', (rules, principal) => {
  expect(mappingProblem(rules)).toBeNull()
  expect(principalMapper(rules)(SUBJECT)).toBe(principal)
})

test('invalid rules are rejected with the reason', () => {
  expect(mappingProblem('RULE:(/x/')).toMatch(/not a valid regular expression/)
  for (const pattern of ['[a', 'a)', '*a', '\\G', '(?x)a', '\\p{javaLowerCase}', '[z-a]']) {
    expect(mappingProblem(`RULE:${pattern}/x/`), pattern).toMatch(/not a valid regular expression/)
  }
  expect(mappingProblem('CN=a')).toMatch(/neither DEFAULT nor RULE/)
})
