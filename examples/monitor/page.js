/* global document, location, FormData */
import { retry, tap } from 'rxjs'
import { connect } from 'rxraft/client'

const token = location.hash.slice(1)
const client = connect({ servers: ['/clients'], cluster: 'monitor', token })
const [form, output, table] = document.querySelectorAll('form, output, table')
const report = (refusal = '') => (output.textContent = refusal.message ?? refusal)

form.onsubmit = (event) => {
  event.preventDefault()
  const { name, url, seconds } = Object.fromEntries(new FormData(form))
  const command = { type: event.submitter.value, name, url, seconds: Number(seconds) }
  client.apply(command).then(report, report)
}

function show(monitors) {
  table.replaceChildren()
  for (const [, { name, url, seconds, status = 'waiting', due }] of monitors) {
    const row = table.insertRow()
    // `append` takes a string as text, never as HTML.
    for (const cell of [name, url, `${seconds} s`, status, due?.toLocaleString() ?? ''])
      row.insertCell().append(cell)
  }
}

const monitors$ = client.liveQuery({ type: 'list' })
const showError = (error) => table.replaceChildren(error.message)
monitors$.pipe(tap({ error: showError }), retry({ delay: 1000 })).subscribe(show)
