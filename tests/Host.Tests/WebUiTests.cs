using System.Buffers;
using System.Net;
using System.Text.Json;
using MiniMilvus.LiveView;
using MiniMilvus.LiveView.Events;

namespace MiniMilvus.Host.Tests;

/// <summary>The page at /webui/ over HTTP: what it sends, and whom it refuses.</summary>
public sealed class WebUiTests : IAsyncLifetime
{
    private readonly TemporaryFolder _folder = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = false });
    private MiniMilvusServer _server = null!;

    public async ValueTask InitializeAsync()
    {
        var options = TestHost.In(_folder.Path);
        _server = await MiniMilvusServer.StartAsync(options, default);
        _http.BaseAddress = new Uri($"http://{_server.HttpAddress}");
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        _folder.Delete();
        _http.Dispose();
    }

    [Fact]
    public async Task Page_and_its_files_are_served_under_a_strict_policy()
    {
        Assert.Equal(new Uri("webui/", UriKind.Relative), (await _http.GetAsync("/webui")).Headers.Location);
        Assert.Equal(new Uri("webui/", UriKind.Relative), (await _http.GetAsync("/")).Headers.Location);
        using var page = await _http.GetAsync("/webui/");
        var html = await page.Content.ReadAsStringAsync();
        Assert.Equal("text/html; charset=utf-8", page.Content.Headers.ContentType!.ToString());
        var policy = page.Headers.GetValues("Content-Security-Policy").Single();
        Assert.StartsWith("default-src 'none'; script-src 'self'; style-src 'self';", policy, StringComparison.Ordinal);
        foreach (var file in (string[])["page.js", "page.css", "tape.js", "tape.css", "icon.svg"])
        {
            Assert.True(
                html.Contains(file, StringComparison.Ordinal) || file.StartsWith("tape", StringComparison.Ordinal),
                $"the page names {file}");
            Assert.Equal(HttpStatusCode.OK, (await _http.GetAsync($"/webui/{file}")).StatusCode);
        }
    }

    [Theory]
    [InlineData("/webui/nothing.js")]
    [InlineData("/webui/..%2fHost.csproj")]
    [InlineData("/webui/events/more")]
    public async Task What_is_no_file_of_the_page_is_not_found(string path) =>
        Assert.Equal(HttpStatusCode.NotFound, (await _http.GetAsync(path)).StatusCode);

    [Theory]
    [InlineData("/webui/")]
    [InlineData("/webui/tape.js")]
    [InlineData("/webui/events")]
    [InlineData("/webui/cluster.json")]
    [InlineData("/webui/collections.json")]
    public async Task Another_sites_name_or_page_is_refused(string path)
    {
        var port = _http.BaseAddress!.Port;
        Assert.Equal(HttpStatusCode.Forbidden, await AskAsync(path, host: "attacker.example"));
        Assert.Equal(HttpStatusCode.Forbidden, await AskAsync(path, host: $"attacker.example:{port}"));
        Assert.Equal(HttpStatusCode.Forbidden, await AskAsync(path, origin: "https://attacker.example"));
        Assert.Equal(HttpStatusCode.Forbidden, await AskAsync(path, origin: $"http://localhost:{port + 1}"));
        Assert.Equal(HttpStatusCode.Forbidden, await AskAsync(path, origin: "null"));
        Assert.Equal(HttpStatusCode.OK, await AskAsync(path, host: $"localhost:{port}", origin: $"http://localhost:{port}"));
        // Through a tunnel.
        Assert.Equal(HttpStatusCode.OK, await AskAsync(path, host: "127.0.0.1:8080", origin: "http://127.0.0.1:8080"));
    }

    [Theory]
    [InlineData("/healthz")]
    [InlineData("/livez")]
    [InlineData("/metrics")]
    public async Task Health_and_metrics_answer_for_every_host(string path)
        => Assert.Equal(HttpStatusCode.OK, await AskAsync(path, host: "probe.example", origin: "https://probe.example"));

    [Fact]
    public async Task Stream_begins_with_a_snapshot_and_ends_with_the_server()
    {
        using var response = await _http.GetAsync("/webui/events", HttpCompletionOption.ResponseHeadersRead);
        Assert.Equal("text/event-stream; charset=utf-8", response.Content.Headers.ContentType!.ToString());
        Assert.Equal(["no"], response.Headers.GetValues("X-Accel-Buffering"));
        using var reader = new StreamReader(await response.Content.ReadAsStreamAsync());
        Assert.Equal("retry: 1000", await reader.ReadLineAsync());
        Assert.Equal("", await reader.ReadLineAsync());
        Assert.Equal("event: snapshot", await reader.ReadLineAsync());
        await _server.DisposeAsync();
        Assert.DoesNotContain("event: snapshot", await reader.ReadToEndAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public void Counts_include_the_segments_that_are_not_listed()
    {
        var segment = new SegmentView(default, "shard", "growing", Size: null, default, default, [], default);
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer))
        {
            json.WriteStartObject();
            var state = new LogState("log", default, true, default, [], [.. Enumerable.Repeat(segment, 200)], null);
            new EventFormat(new(TimeProvider.System), showsNames: true).State(json, state, s => s.State, _ => null);
            json.WriteEndObject();
        }

        var sent = JsonElement.Parse(buffer.WrittenSpan);
        Assert.Equal(200, sent.GetProperty("segment_counts").GetProperty("growing").GetInt32());
        Assert.Equal(Bounds.SegmentsOfLog, sent.GetProperty("segments").GetArrayLength());
    }

    private async Task<HttpStatusCode> AskAsync(string path, string? host = null, string? origin = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, path);
        request.Headers.Host = host;
        if (origin is not null)
        {
            request.Headers.Add("Origin", origin);
        }

        using var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        return response.StatusCode;
    }
}
