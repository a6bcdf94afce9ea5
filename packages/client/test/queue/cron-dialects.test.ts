import { expect, test } from 'vitest'
import { cronAmbiguity, nativeCron } from '../../src/queue/cron-dialects.ts'
import { zoneAmbiguity } from '../../src/queue/zone-names.ts'

test.each([
  '30 6 * * 1-5',
  '0 1 13 * FRI',
  '0 12 ? * 1',
  '@daily',
  '0 12 * * * *',
  '0 0 9 * * 1',
  '0 0 12 * * ?',
  '0 0 12 15 * ?',
  '0 0 12 ? * MON-FRI',
  '0 0 12 ? * FRI#3',
  '0 0 12 ? * 0,6',
  '0 0 12 ? * 1-7',
  '0 0 12 ? * */2',
  '0 0 9 1-7 * +MON'
])('%s has one reading, and stays as it is', cron => {
  expect([nativeCron(cron), cronAmbiguity(cron)]).toEqual([cron, null])
})

test.each([
  ['cron(0 12 * * ? *)', '0 12 * * ?'],
  ['cron(0 18 ? * MON-FRI *)', '0 18 ? * MON-FRI'],
  ['cron(0 18 ? * MON-6 *)', '0 18 ? * MON-FRI'],
  ['cron(0 8 ? * 2-4,7 *)', '0 8 ? * MON,TUE,WED,SAT'],
  ['cron(0 8 ? * 6-2 *)', '0 8 ? * FRI,SAT,SUN,MON'],
  ['cron(0 8 ? * 6L *)', '0 8 ? * FRIL'],
  ['0 15 10 ? * 6#3 *', '0 15 10 ? * FRI#3'],
  ['0 0 12 ? * 1/3 *', '0 0 12 ? * SUN,WED,SAT']
])('%s is translated to %s', (cron, expected) => {
  expect([nativeCron(cron), cronAmbiguity(cron)]).toEqual([expected, null])
})

test.each([
  ['0 12 * * ? *', "write '0 12 * * * *' for the second, or '0 12 * * ?' for the minute"],
  ['0 12 ? * 2 *', "'0 12 ? * MON' for the minute"],
  ['0 12 * * ? 2030', 'ends with a year'],
  ['cron(0 12 * * ? 2030)', 'ends with a year'],
  ['0 0 12 * * ? 2030-2031', 'ends with a year'],
  ['cron(0 12 * * *)', 'six fields']
])('%s is rejected', (cron, message) => {
  expect(() => nativeCron(cron)).toThrow(message)
})

test.each([
  ['0 0 9 ? * 2', "write '0 0 9 ? * TUE' or '0 0 9 ? * MON'"],
  ['0 0 9 ? * 1,7', "write '0 0 9 ? * MON,SUN' or '0 0 9 ? * SUN,SAT'"],
  ['0 0 9 ? * 6#3', "write '0 0 9 ? * SAT#3' or '0 0 9 ? * FRI#3'"],
  ['0 0 9 1-7 * MON', "declare '0 0 9 1-7 * *' and '0 0 9 * * MON' for either, or write '0 0 9 1-7 * +MON' for both"]
])('%s has two readings', (cron, message) => {
  expect(cronAmbiguity(cron)).toContain(message)
})

test.each([
  ['EST', "'-05:00' or 'America/New_York'"],
  ['bst', "'Asia/Dhaka' or 'Europe/London'"],
  ['Etc/GMT+1', "'-01:00' or '+01:00'"],
  ['UTC-10', "'+10:00' or '-10:00'"]
])('the time zone %s has two readings', (timeZone, message) => {
  expect(zoneAmbiguity(timeZone)).toContain(message)
})

test.each(['UTC', 'GMT', 'Etc/GMT+0', 'CET', 'EST5EDT', '+05:30', 'Europe/Berlin'])('%s has one reading', timeZone => {
  expect(zoneAmbiguity(timeZone)).toBeNull()
})
