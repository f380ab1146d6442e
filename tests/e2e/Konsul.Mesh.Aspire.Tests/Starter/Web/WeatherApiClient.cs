namespace Starter.Web;

public sealed class WeatherApiClient(HttpClient http)
{
    public async Task<Forecast[]> GetAsync() => await http.GetFromJsonAsync<Forecast[]>("/weatherforecast") ?? [];

    public sealed record Forecast(string Summary);
}
