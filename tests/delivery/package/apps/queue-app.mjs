// An application to bundle. It adds and runs one job in each queue that its arguments name, and prints the job's data.
import { Queue } from 'streambus/queue'

const [options, ...names] = process.argv.slice(2)

async function main() {
  for (const name of names) {
    const queue = new Queue(name, JSON.parse(options))
    await queue.add(name.repeat(100))
    console.log(await new Promise(resolve => queue.work(job => resolve(job.data))))
    await queue.close()
  }
}

void main()
