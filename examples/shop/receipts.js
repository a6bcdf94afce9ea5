// A worker of a job queue: sends a receipt for each job that billing adds.
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { Queue } from 'streambus/queue'
import { queueOptions, RECEIPTS_QUEUE } from './settings.js'

export async function sendReceipts(signal) {
  const receipts = new Queue(RECEIPTS_QUEUE, queueOptions('receipts'))
  const worker = receipts.work(sendReceipt, { concurrency: 5 })
  try {
    await Promise.race([once(signal, 'abort'), worker.closed])
  } finally {
    await receipts.close() // finishes the running jobs
  }
}

/** The job is completed when this function returns. If it throws, the job is retried. */
async function sendReceipt({ data: order }) {
  await sleep(200) // a real shop would call its mail server here
  console.log(`receipts: emailed ${order.customer} the receipt for a ${order.item}`)
}
