import { useLayoutEffect } from 'preact/hooks';
import { fields, number } from '../api/decode';

/** Lets Back return to the scroll position. The browser cannot, because the page is short until its data is `ready`. */
export function useScrollRestoration(ready: boolean) {
  useLayoutEffect(() => {
    if (!ready) return undefined;
    const top = number(fields(history.state).scrollY);
    if (top > 0) window.scrollTo(0, top);
    const remember = () => history.replaceState({ ...fields(history.state), scrollY: window.scrollY }, '');
    // The capturing listener runs before a link changes the page.
    document.addEventListener('click', remember, true);
    return () => document.removeEventListener('click', remember, true);
  }, [ready]);
}
