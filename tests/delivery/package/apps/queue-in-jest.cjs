// Jest runs tests in a VM context, so the errors, promises and Buffers that Node creates are from another realm.
const fs = require('node:fs')
const { Queue, QueueError, RejectError } = require('streambus/queue')

let queue
const open = (name, options) => {
  queue = new Queue(name, { ...require('./queue-options.json'), ...options })
}
afterEach(() => queue.close())

test.each(['gzip', 'snappy', 'lz4', 'zstd'])('runs a %s job, with fake timers', async name => {
  jest.useFakeTimers({ doNotFake: ['nextTick'] })
  open(name)
  await queue.add({ books: [name] }, { headers: new Map([['from', 'jest']]) })
  const job = await new Promise(resolve => queue.work(resolve))
  expect(job.data).toStrictEqual({ books: [name] })
  expect(job.headers).toEqual({ from: 'jest' })
  jest.useRealTimers()
})

test('accepts bytes and dates from both realms', async () => {
  open('bytes', { codec: 'bytes', partitions: 1 })
  await queue.add(Buffer.from('a'), { runAt: new Date() })
  await queue.add(new TextEncoder().encode('b'), { runAt: fs.statSync('.').mtime })
  expect(await queue.add(Uint8Array.of(99), { signal: new AbortController().signal })).toMatchObject({ offset: 2 })
})

test("reports Node's own errors, and does not retry a RejectError", async () => {
  const [errors, done] = [[], Promise.withResolvers()]
  open('failing', { backoff: 0, ordered: true, onError: error => errors.push(error.message) })
  for (const data of ['bad', 'good']) await queue.add(data, { key: 'same' })
  queue.work(({ data, attempt }) => {
    if (data === 'good') return done.resolve()
    if (attempt === 1) fs.readFileSync('missing')
    throw new RejectError('rejected')
  })
  await done.promise
  expect(errors).toEqual([expect.stringMatching(/open 'missing'$/), expect.stringMatching(/rejected$/)])
})

test("reports a hook that returns one of Node's promises", async () => {
  const reported = new Promise(onError => open('hooks', { onError }))
  await queue.add(1)
  queue.work(() => {}, { onCompleted: () => fs.promises.readFile('missing') })
  expect(await reported).toMatchObject({ code: 'ENOENT' })
})

test('rejects with a QueueError if the CA is not trusted', async () => {
  open('untrusted', { tls: true })
  const error = await queue.ready().catch(reason => reason)
  expect([error instanceof QueueError, error.code]).toEqual([true, 'TLS_FAILED'])
})
