import { render } from 'preact';
import { callbackPath, returnFromProvider } from './api/oidc';
import { restoreSession } from './api/session';
import { App } from './app/App';
import { route, startRouter } from './lib/router';
import { startTheme } from './lib/theme';
import { loadCanvas } from './pages/map/MapPage';
import './styles/index.css';

startTheme();
startRouter();
void (route.get().path === callbackPath ? returnFromProvider() : restoreSession());
// Fetch the map's code while the session is checked. The page reports a failure.
if (route.get().path === 'map') loadCanvas().catch(() => undefined);
render(<App />, document.getElementById('app') ?? document.body);
