using System.Net;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json;
using MiniMilvus.Rag.Web;

namespace MiniMilvus.RagPage.Tests;

/// <summary>Which requests the page's web server accepts.</summary>
public sealed class RequestTests : IAsyncLifetime
{
    private readonly PageWorld _world = new();

    public ValueTask InitializeAsync() => _world.InitializeAsync();

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Theory]
    [InlineData("Host", "evil.example")]
    [InlineData("Host", "localhost.evil.example:{port}")]
    [InlineData("Origin", "http://evil.example")]
    [InlineData("Origin", "http://127.0.0.1:1")]
    [InlineData("Origin", "https://127.0.0.1:{port}")]
    [InlineData("Origin", "null")]
    [InlineData("Sec-Fetch-Site", "cross-site")]
    [InlineData("Sec-Fetch-Site", "same-site")]
    public async Task Request_of_another_site_is_refused_and_changes_nothing(string header, string value)
    {
        using var response = await SendAsync("/api/notes", (header, value));
        Assert.Equal(HttpStatusCode.Forbidden, response.StatusCode);
        var text = await response.Content.ReadAsStringAsync();
        Assert.Contains($"only at http://127.0.0.1:{_world.Address.Port}", text, StringComparison.Ordinal);
        Assert.Empty(_world.Library.Notes);
    }

    [Theory]
    [InlineData("127.0.0.1:{port}")]
    [InlineData("localhost:{port}")]
    [InlineData("localhost:8080")] // through a tunnel
    public async Task Request_of_the_page_itself_is_answered(string name)
    {
        var own = name.Replace("{port}", $"{_world.Address.Port}", StringComparison.Ordinal);
        using var response = await SendAsync("/api/notes", ("Host", own), ("Origin", $"http://{own}"), ("Sec-Fetch-Site", "same-origin"));
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        Assert.Single(_world.Library.Notes);
    }

    [Theory]
    [InlineData("/api/events")]
    [InlineData("/webui/events")]
    public async Task Event_stream_tells_a_reverse_proxy_not_to_buffer_it(string path)
    {
        using var client = new HttpClient { BaseAddress = _world.Address };
        using var response = await client.GetAsync(path, HttpCompletionOption.ResponseHeadersRead);
        Assert.Equal(["no"], response.Headers.GetValues("X-Accel-Buffering"));
    }

    [Fact]
    public async Task Another_site_may_link_to_the_page_but_not_load_its_scripts()
    {
        using var client = new HttpClient { BaseAddress = _world.Address };
        using var link = new HttpRequestMessage(HttpMethod.Get, "/")
        {
            Headers = { { "Sec-Fetch-Site", "cross-site" }, { "Sec-Fetch-Mode", "navigate" }, { "Sec-Fetch-Dest", "document" } },
        };
        using var page = await client.SendAsync(link);
        Assert.Equal(HttpStatusCode.OK, page.StatusCode);
        var policy = page.Headers.GetValues("Content-Security-Policy").Single();
        Assert.Contains("require-trusted-types-for 'script'", policy, StringComparison.Ordinal);
        using var script = new HttpRequestMessage(HttpMethod.Get, "/main.js")
        {
            Headers = { { "Sec-Fetch-Site", "cross-site" }, { "Sec-Fetch-Mode", "no-cors" } },
        };
        using var refused = await client.SendAsync(script);
        Assert.Equal(HttpStatusCode.Forbidden, refused.StatusCode);
    }

    /// <summary>A chunked request does not announce its length.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task File_beyond_the_limit_is_refused_with_its_name(bool isChunked)
    {
        using var client = new HttpClient { BaseAddress = _world.Address };
        var drop = await ReadAsync(await client.PostAsync(new Uri("/api/drops", UriKind.Relative), null));
        using var content = new ByteArrayContent(new byte[PageWorld.FileBytesMax + 1]);
        var film = new Uri($"/api/drops/{drop}/files?name=film.mp4", UriKind.Relative);
        using var request = new HttpRequestMessage(HttpMethod.Post, film) { Content = content };
        request.Headers.TransferEncodingChunked = isChunked;
        using var response = await client.SendAsync(request);
        Assert.Equal(HttpStatusCode.RequestEntityTooLarge, response.StatusCode);
        Assert.Equal("film.mp4 has 1 MB; a file may have at most 1 MB.", (await ReadAsync(response)).GetProperty("error").GetString());
    }

    [Fact]
    public async Task Name_of_a_file_never_leads_out_of_its_folder()
    {
        using var client = new HttpClient { BaseAddress = _world.Address };
        var drop = await ReadAsync(await client.PostAsync(new Uri("/api/drops", UriKind.Relative), null));
        using var content = new StringContent("One sentence", Encoding.UTF8);
        var name = Uri.EscapeDataString("../..\\/etc/./pass\nwd");
        using var sent = await client.PostAsync(new Uri($"/api/drops/{drop}/files?name={name}", UriKind.Relative), content);
        var changed = _world.Library.Changed;
        using var read = await client.PostAsync(new Uri($"/api/drops/{drop}/read", UriKind.Relative), null);
        await changed.WaitAsync(TimeSpan.FromSeconds(90));
        Assert.Equal("etc/passwd", _world.Library.Sources.Single().Files.Single().Path);
    }

    [Fact]
    public async Task Question_that_is_empty_or_too_long_is_refused_in_one_sentence()
    {
        using var handler = new SocketsHttpHandler { Expect100ContinueTimeout = Timeout.InfiniteTimeSpan };
        using var client = new HttpClient(handler) { BaseAddress = _world.Address };
        using var empty = await client.PostAsJsonAsync("/api/ask", new { text = " " });
        Assert.Equal("Type a question first.", (await ReadAsync(empty)).GetProperty("error").GetString());
        using var full = await client.PostAsJsonAsync("/api/ask", new { text = new string('x', 100_000) });
        Assert.Equal(HttpStatusCode.OK, full.StatusCode);
        // The server closes the connection with its reply, which would fail a client that is still sending.
        client.DefaultRequestHeaders.ExpectContinue = true;
        var json = JsonSerializer.Serialize(new { text = new string('x', PageLimits.BodyBytesMax) });
        using var content = new StringContent(json, Encoding.UTF8, "application/json");
        using var over = await client.PostAsync(new Uri("/api/ask", UriKind.Relative), content);
        Assert.Equal(HttpStatusCode.RequestEntityTooLarge, over.StatusCode);
    }

    [Fact]
    public async Task Port_that_is_taken_is_replaced_by_a_free_one()
    {
        var folder = Path.Combine(AppContext.BaseDirectory, "second");
        var parts = new PageParts(_world.Library, _world.Server, _ => Task.FromResult(0L), folder);
        await using var second = await PageServer.StartAsync(parts, _world.Address.Port, CancellationToken.None);
        Assert.NotEqual(_world.Address.Port, second.Address.Port);
        using var client = new HttpClient { BaseAddress = second.Address };
        Assert.Contains("MiniMilvus", await client.GetStringAsync(new Uri("/", UriKind.Relative)), StringComparison.Ordinal);
    }

    private async Task<HttpResponseMessage> SendAsync(string path, params (string Name, string Value)[] headers)
    {
        using var client = new HttpClient { BaseAddress = _world.Address };
        using var request = new HttpRequestMessage(HttpMethod.Post, path) { Content = JsonContent.Create(new { text = "A sentence" }) };
        foreach (var (name, value) in headers)
        {
            request.Headers.TryAddWithoutValidation(name, value.Replace("{port}", $"{_world.Address.Port}", StringComparison.Ordinal));
        }
        return await client.SendAsync(request);
    }

    private static async Task<JsonElement> ReadAsync(HttpResponseMessage response) =>
        await response.Content.ReadFromJsonAsync<JsonElement>();
}
