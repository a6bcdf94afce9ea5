// Checks the compiled NestJS module of docs/QUEUE-RECIPES.md: a shutdown finishes the running job and disconnects.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { NestFactory } from '@nestjs/core'
import { startBroker } from 'streambus/testkit'
import { EmailQueue, EmailsModule } from './emails.module.js'
import { Mailer } from './mailer.js'

const broker = await startBroker({ memory: true })
process.env.BOOTSTRAP = broker.bootstrap
const app = await NestFactory.createApplicationContext(EmailsModule)
const [started, sent, queue] = [Promise.withResolvers(), [], app.get(EmailQueue)]
app.get(Mailer).send = async to => {
  started.resolve()
  await sleep(200)
  sent.push(to)
}
await queue.add({ to: 'ada@example.com' })
await started.promise
await app.close()
assert.deepEqual(sent, ['ada@example.com'])
await assert.rejects(queue.add({ to: 'late@example.com' }), { code: 'CLOSED' })
await broker.waitForLag('emails')
await broker.stop()
