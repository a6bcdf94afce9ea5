// Runs one job on an embedded broker, whose data directory is the first argument.
const { Queue, RejectError, startBroker } = require('streambus')

async function main() {
  if (RejectError !== require('streambus/queue').RejectError) throw new Error('there are two RejectError classes')
  const broker = await startBroker({ dataDir: process.argv[2], config: { 'log.level': 'error' } })
  const queue = new Queue('jobs', broker.clients.queue)
  await queue.add('an embedded job')
  console.log(await new Promise(resolve => queue.work(job => resolve(job.data))))
  await queue.close()
  await broker.stop()
}

void main()
