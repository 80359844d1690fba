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

// Shows a new page, and preserves the focus and the open folds. If the focus was in view, it stays
// in view.
function show(page) {
  for (const fold of document.querySelectorAll('details')) {
    page.getElementById(fold.id)?.toggleAttribute('open', fold.open)
  }
  const stops = () => [...document.querySelectorAll('main a, main summary')]
  const focused = document.activeElement
  const position = stops().indexOf(focused)
  const wasInView = isInView(focused)

  for (const part of ['main', 'time']) document.querySelector(part).replaceWith(page.querySelector(part))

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
  if (isContentSelected()) return 'The page is paused while text is selected, and may be out of date.'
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

keepRefreshing()
