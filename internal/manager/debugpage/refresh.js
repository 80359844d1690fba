// Replaces the content every three seconds. Whenever the content is not current, a notice says so.
const notice = document.getElementById('notice')

async function load() {
  const answer = await fetch(location.href, {headers: {Accept: 'text/html'}, signal: AbortSignal.timeout(5000)})
  const page = new DOMParser().parseFromString(await answer.text(), 'text/html')
  if (!page.querySelector('main')) throw new Error('not the debug page')
  return page
}

// Text that is selected in the search box doesn't count, because the box is never replaced.
function isContentSelected() {
  const selection = getSelection()
  return !selection.isCollapsed && selection.getRangeAt(0).intersectsNode(document.querySelector('main'))
}

function isInView(element) {
  const {top, bottom} = element.getBoundingClientRect()
  return bottom > 0 && top < innerHeight
}

// Returns the run that is being read, among those that the new page has too: the one with the focus,
// or else the one at the top of the window. A reader who has not scrolled wants to see the new runs.
function runBeingRead(page) {
  const runs = [...document.querySelectorAll('tr[id]')].filter(run => page.getElementById(run.id))
  const focused = runs.find(run => run.contains(document.activeElement) && isInView(run))
  if (focused || scrollY === 0) return focused

  const distance = run => Math.abs(run.getBoundingClientRect().top)
  return runs.sort((a, b) => distance(a) - distance(b))[0]
}

// Scrolls until an element is at the given distance from the top of the window. If the page is too
// short for that, it gets empty space at its end.
function moveTo(element, top) {
  const target = element.getBoundingClientRect().top - top + scrollY
  document.documentElement.style.minHeight = `${target + innerHeight}px`
  scrollTo(scrollX, target)
}

// Shows a new page, and preserves the focus, the open folds and the place of the run that is being
// read. If the focus was in view, it stays in view.
function show(page) {
  for (const fold of document.querySelectorAll('details')) {
    page.getElementById(fold.id)?.toggleAttribute('open', fold.open)
  }
  const stops = () => [...document.querySelectorAll('main a, main summary')]
  const focused = document.activeElement
  const position = stops().indexOf(focused)
  const wasInView = isInView(focused)
  const run = runBeingRead(page)
  const runTop = run?.getBoundingClientRect().top

  for (const part of ['main', 'time']) document.querySelector(part).replaceWith(page.querySelector(part))

  document.documentElement.style.minHeight = ''
  if (run) moveTo(document.getElementById(run.id), runTop)

  if (position >= 0) {
    // If the element is gone, the one in its place gets the focus.
    const next = document.getElementById(focused.id) ?? stops()[position] ?? stops().at(-1)
    next?.focus({preventScroll: true})
    if (next && wasInView && !isInView(next)) next.scrollIntoView({block: 'center'})
  }
}

async function refresh() {
  let page
  try {
    page = await load()
  } catch {
    return 'The program does not answer. This is its last known state.'
  }
  if (isContentSelected()) {
    return 'The page is paused while text is selected, and may be out of date. To resume, click outside the selection or press Escape.'
  }
  // The browser would drop the click if the link were replaced before the button is released.
  if (document.querySelector('main:active')) return 'The page is paused during a click, and may be out of date.'
  show(page)
  return ''
}

async function keepRefreshing() {
  for (;;) {
    await new Promise(resolve => setTimeout(resolve, 3000))
    if (document.hidden) {
      await new Promise(resolve => document.addEventListener('visibilitychange', resolve, {once: true}))
    }
    const text = await refresh()
    if (notice.textContent !== text) notice.textContent = text // or a screen reader would repeat it
  }
}

addEventListener('keydown', event => {
  if (event.key === 'Escape' && isContentSelected()) getSelection().empty()
})
keepRefreshing()
