// Tests that the equivalent CLI commands of pages are safe to paste, for any search text.
import { expect, test } from 'vitest'
import { aclTestCommand, consumeCommand, produceCommand } from '../browser/command.ts'

const PARTS = '--keys --headers --print-offsets'

test.each([
  ['', `streambus consume orders -o -100 ${PARTS}`],
  ['from=live', `streambus consume orders -o end --follow ${PARTS}`],
  ['from=oldest&partition=2', `streambus consume orders -p 2 ${PARTS}`],
  ['from=offset:12', `streambus consume orders -o 12 ${PARTS}`],
  ['from=time:1700000000000', `streambus consume orders -t 2023-11-14T22:13:20.000Z ${PARTS}`],
  ["find=it's $(rm)", `streambus consume orders ${PARTS} | grep -F -- 'it'"'"'s $(rm)'`],
  // PowerShell ends a string at a typographic quote too.
  ['find=\u2019;rm', `streambus consume orders ${PARTS} | grep -F -- ''"\u2019"';rm'`]
])('%s', (query, command) => {
  expect(consumeCommand('orders', new URLSearchParams(query), '127.0.0.1:9092')).toBe(command)
})

test('names a broker that is not at the usual address', () => {
  expect(consumeCommand('orders', new URLSearchParams('from=oldest'), 'kafka-1:9094')).toBe(
    `streambus -b kafka-1:9094 consume orders ${PARTS}`
  )
})

test.each([
  [{ key: null, value: "it's", headers: [] }, `printf %s 'it'"'"'s' | streambus produce orders --raw`],
  [
    { key: 'a b', value: '', headers: [{ name: 'x', value: '1=2' }] },
    `printf %s '' | streambus produce orders --raw -k 'a b' -H x=1=2`
  ],
  [{ key: 'gone', value: null, headers: [] }, `echo | streambus produce orders --null '' -k gone`],
  [{ key: null, value: 'a', headers: [{ name: 'x', value: null }] }, null]
])('writes %j', (record, command) => {
  expect(produceCommand({ topic: 'orders', partition: null, ...record }, '127.0.0.1:9092')).toBe(command)
})

test.each([
  ['who=alice&do=write&on=topic&name=orders', 'alice write --topic orders'],
  ['who=alice&do=alter&on=cluster&name=&from=10.0.0.7', 'alice alter --cluster --host 10.0.0.7'],
  ['who=$(rm)&do=;&on=group&name=', `'$(rm)' ';' --group ''`],
  ['who=--admin=other&do=read&on=topic&name=orders', "--topic orders -- '--admin=other' read"]
])('builds the ACL test command for %s', (query, words) => {
  expect(aclTestCommand(new URLSearchParams(query), '127.0.0.1:9092')).toBe(`streambus acl test ${words}`)
})

test('a link cannot add an option to the command', () => {
  const query = new URLSearchParams('who=alice&do=read&on=bootstrap&name=other:9092')
  expect(aclTestCommand(query, '127.0.0.1:9092')).toBeNull()
})

test('a topic name that begins with a dash is not an option', () => {
  expect(consumeCommand('-gbilling', new URLSearchParams('from=oldest&find=a'), '127.0.0.1:9092')).toBe(
    `streambus consume ${PARTS} -- '-gbilling' | grep -F -- a`
  )
  const record = { topic: '-p1', partition: null, key: null, value: 'a', headers: [] }
  expect(produceCommand(record, '127.0.0.1:9092')).toBe("printf %s a | streambus produce --raw -- '-p1'")
})
