using System.CommandLine;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Endpoints;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Reading;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Tests;

/// <summary>Embeddings and chat against a mock of an OpenAI-compatible server.</summary>
public sealed class EndpointTests : IAsyncLifetime
{
    private const string Sentence = "Hold the knob for ten seconds.";

    private readonly MockEndpoint _mock = new();
    private readonly InstantTime _time = new();
    private readonly List<string> _warnings = [];
    private readonly Dictionary<string, string> _environment = new() { ["RAG_API_KEY"] = "secret" };
    private readonly ModelEndpoints _endpoints;

    public EndpointTests() => _endpoints = new ModelEndpoints(_environment.GetValueOrDefault, _warnings.Add, _time);

    public async ValueTask InitializeAsync() => await _mock.StartAsync();

    public async ValueTask DisposeAsync()
    {
        await _mock.DisposeAsync();
        _endpoints.Dispose();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Embeddings_are_normalized_and_in_the_order_of_the_texts(bool isBase64)
    {
        using var embedder = await OpenEmbedderAsync();
        _mock.Reply(200, new { data = new[] { new { index = 1, embedding = Encode(0, 2) }, new { index = 0, embedding = Encode(3, 4) } } });
        var vectors = await embedder.EmbedAsync(["a", "b"], default);
        Assert.Equal([[0.6f, 0.8f], [0f, 1f]], vectors.Select(v => v.ToArray()));
        var request = _mock.Requests.Single();
        Assert.Equal(("/v1/embeddings", "Bearer secret"), (request.Target, request.Authorization));
        Assert.Equal("tiny", request.Body.GetProperty("model").GetString());
        Assert.Equal(["a", "b"], request.Body.GetProperty("input").EnumerateArray().Select(e => e.GetString()!));

        object Encode(params float[] vector) => isBase64 ? Convert.ToBase64String(MemoryMarshal.AsBytes(vector.AsSpan())) : vector;
    }

    /// <summary>With another hash, an existing store would be embedded again.</summary>
    [Fact]
    public async Task Model_hash_depends_only_on_address_model_and_dimension()
    {
        using var embedder = await OpenEmbedderAsync(batchSize: 7);
        var name = Encoding.UTF8.GetBytes($"http://127.0.0.1:{_mock.Address.Port}/v1/|tiny|2");
        Assert.Equal(Convert.ToHexStringLower(SHA256.HashData(name)), embedder.ModelHash);
    }

    [Fact]
    public async Task Texts_are_sent_in_batches_of_the_given_size()
    {
        using var embedder = await OpenEmbedderAsync(batchSize: 10);
        Array.ForEach([10, 10, 3], ReplyWithEmbeddings);
        Assert.Equal(23, (await embedder.EmbedAsync(Enumerable.Range(0, 23).Select(i => $"text {i}"), default)).Count);
        Assert.Equal([10, 10, 3], _mock.Requests.Select(r => r.Body.GetProperty("input").GetArrayLength()));
    }

    [Theory]
    [InlineData("10", 10)]
    [InlineData("0", null)]
    [InlineData("many", null)]
    public async Task Batch_size_option_takes_a_positive_number(string text, int? expected)
    {
        int? found = null;
        using var errors = new StringWriter();
        var command = RagOptions.Command("data", (options, _) => Task.FromResult((found = options.EmbeddingsBatch).Value));
        await command.Parse(["--embeddings-batch", text]).InvokeAsync(new InvocationConfiguration { Error = errors, Output = errors });
        Assert.Equal(expected, found);
        Assert.Equal(expected is null, errors.ToString().Contains($"found \"{text}\"", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Retry_after_60_seconds_is_honored_for_embeddings_and_chat()
    {
        _mock.Reply(429, "slow down", retryAfter: "60");
        using var embedder = await OpenEmbedderAsync();
        _mock.Reply(429, "slow down", retryAfter: "60");
        ReplyWithChat("Ten seconds [1].");
        Assert.Equal("Ten seconds [1].", (await WriteAsync()).Written);
        Assert.Equal([TimeSpan.FromSeconds(60), TimeSpan.FromSeconds(60)], _time.Waits);
        Assert.Equal(["127.0.0.1 is busy; retrying in 60 s.", "127.0.0.1 is busy; retrying in 60 s."], _warnings);
    }

    [Theory]
    [InlineData(503, null, "busy", 1 + BoundedRetryPolicy.RetriesMax, "HTTP 503: busy")]
    [InlineData(429, "86400", "daily quota", 1, "HTTP 429: daily quota")]
    [InlineData(429, null, """{"error":{"message":"No credit.","code":"insufficient_quota"}}""", 1, "HTTP 429: No credit.")]
    [InlineData(429, null, "Retry in 99999999999999999999s", 1, "HTTP 429: Retry in")]
    [InlineData(404, null, """[{"error":{"message":"model \"x\" not found"}}]""", 1, "HTTP 404: model \"x\" not found")]
    [InlineData(200, null, """{"error":"Unexpected endpoint"}""", 1, "Unexpected endpoint")]
    [InlineData(401, null, "no such\nkey", 1, "HTTP 401: no such key (set RAG_API_KEY to this endpoint's key)")]
    [InlineData(413, null, "too many", 1, "too many (The request had 2 texts; --embeddings-batch lowers that.)")]
    [InlineData(200, null, """{"data":[]}""", 1, "0 embeddings for 2 texts")]
    [InlineData(200, null, "<html>", 1, "returned no embeddings")]
    public async Task Embedding_failure_is_one_line_after_a_bounded_number_of_attempts(
        int status, string? retryAfter, string body, int attempts, string expected)
    {
        using var embedder = await OpenEmbedderAsync();
        for (var i = 0; i <= attempts; i++)
        {
            _mock.Reply(status, body, retryAfter);
        }
        var error = await Assert.ThrowsAnyAsync<Exception>(() => embedder.EmbedAsync(["a", "b"], default));
        Assert.True(UserErrors.IsExpected(error), error.ToString());
        Assert.Contains(expected, error.Message, StringComparison.Ordinal);
        Assert.Equal(attempts, _mock.Requests.Count);
    }

    [Theory]
    [InlineData("""[{"error":{"details":[{"retryDelay": "30s"}]}}]""", 120)]
    [InlineData("Please retry in 19.2s.", 80)]
    [InlineData("slow down", 75)]
    public async Task Rate_limit_is_waited_for_and_a_batch_above_the_quota_stays_halved(string body, int seconds)
    {
        using var embedder = await OpenEmbedderAsync();
        _mock.Model = text => [1, text.Length];
        for (var i = 0; i <= BoundedRetryPolicy.RetriesMax; i++)
        {
            _mock.Reply(429, body);
        }
        var texts = Enumerable.Range(1, 20).Select(length => new string('x', length)).ToList();
        Assert.Equal(Enumerable.Range(1, 20), (await embedder.EmbedAsync(texts, default)).Select(v => (int)(v.Span[1] / v.Span[0] + 0.5)));
        await embedder.EmbedAsync(texts, default);
        Assert.Equal([20, 20, 20, 20, 20, 10, 10, 10, 10], _mock.Requests.Select(r => r.Body.GetProperty("input").GetArrayLength()));
        Assert.Equal(seconds, _time.Waits.Sum(wait => wait.TotalSeconds));
    }

    [Fact]
    public async Task Ranking_sends_few_texts_and_does_not_wait_for_a_rate_limit()
    {
        _mock.Model = _ => [1, 0];
        using var embedder = await Embedder.RemoteAsync(_endpoints, _mock.Address, "tiny", 64, default);
        Array.ForEach([429, 429], status => _mock.Reply(status, "slow down"));
        var found = Enumerable.Range(0, 100)
            .Select(i => new StoredPassage($"{i}", "", "", CarryOver.Note($"Box {i} is here."), 0, HasVector: i < 50)).ToList();
        var question = Question.Of("Where is box 99?", found, isBuiltIn: false);
        var ranking = await new Ranker(embedder, crossEncoder: null).RankAsync(question, (float[])[1, 0], found, default);
        Assert.Equal(("99", 25, 0), (ranking[0].Passage.Id, SentTexts().Count(text => text != ModelProbe.Text), _time.Waits.Count));
    }

    [Theory]
    [InlineData("http://localhost:11434", "http://localhost:11434/v1")]
    [InlineData("http://localhost:11434/v1/", "http://localhost:11434/v1/")]
    [InlineData("http://localhost:8080", "http://localhost:8080/")]
    public void Bare_ollama_address_means_its_v1_api(string given, string used) =>
        Assert.Equal(new Uri(used), ModelEndpoints.ApiOf(new Uri(given)));

    [Fact]
    public async Task Query_string_of_the_address_is_kept()
    {
        var address = new Uri(_mock.Address, "/openai/tiny?api-version=2024-10-21");
        ReplyWithEmbeddings(1);
        using var embedder = await Embedder.RemoteAsync(_endpoints, address, "tiny", 64, default);
        ReplyWithChat("Ten seconds [1].");
        using var writer = AnswerWriter.Connect(_endpoints, address, "tiny", WriterLimits.Default);
        await WriteAsync(writer);
        Assert.Equal(
            ["/openai/tiny/embeddings?api-version=2024-10-21", "/openai/tiny/chat/completions?api-version=2024-10-21"],
            _mock.Requests.Select(r => r.Target));
    }

    [Theory]
    [InlineData("https://api.openai.com/v1", null, "openai", "openai", null)]
    [InlineData("https://api.openai.com.example/v1", null, "openai", null, null)]
    [InlineData("https://api.openai.com@models.example/v1", null, "openai", null, null)]
    [InlineData("http://localhost:11434/v1", null, "openai", null, null)]
    [InlineData("http://api.openai.com/v1", null, "openai", null, null)]
    [InlineData("https://models.example/v1", "own", "openai", "own", null)]
    [InlineData("http://127.0.0.1/v1", "own", null, "own", null)]
    [InlineData("http://models.example/v1", "own", "openai", "own", "RAG_API_KEY is sent unencrypted")]
    [InlineData("https://models.example/v1", "", "openai", null, null)]
    [InlineData("http://models.example/v1", null, null, null, null)]
    public void Key_depends_on_its_variable_and_the_address(string address, string? own, string? openAi, string? sent, string? warning)
    {
        var key = ApiKey.For(new Uri(address), name => name switch { "RAG_API_KEY" => own, "OPENAI_API_KEY" => openAi, _ => null });
        Assert.Equal((sent, warning), (key.Value, key.Warning?[..(warning?.Length ?? 1)]));
    }

    [Theory]
    [InlineData("RAG_API_KEY", "Bearer secret")]
    [InlineData("OPENAI_API_KEY", null)]
    public async Task Only_the_own_key_reaches_another_endpoint(string variable, string? header)
    {
        _environment.Clear();
        _environment[variable] = "secret";
        using var embedder = await OpenEmbedderAsync();
        ReplyWithChat("Ten seconds [1].");
        await WriteAsync();
        Assert.Equal((header, 0), (_mock.Requests.Single().Authorization, _warnings.Count));
    }

    [Fact]
    public async Task Texts_do_not_follow_a_redirect_to_another_server()
    {
        await using var elsewhere = new MockEndpoint();
        await elsewhere.StartAsync();
        using var embedder = await OpenEmbedderAsync();
        _mock.Location = elsewhere.Address;
        _mock.Reply(307, "moved");
        _mock.Reply(307, "moved");

        Assert.Null((await WriteAsync()).Written);
        Assert.NotNull(await Record.ExceptionAsync(() => embedder.EmbedAsync("a", default)));

        Assert.Equal(2, _mock.Requests.Count);
        Assert.Empty(elsewhere.Requests);
    }

    [Fact]
    public async Task Language_model_writes_the_answer_from_the_quotes()
    {
        ReplyWithChat("Ten seconds [1].");
        var answer = await WriteAsync();
        Assert.Equal(("Ten seconds [1].", true, null), (answer.Written, answer.IsKnown, answer.Notice));
        var (target, key, body) = _mock.Requests.Single();
        Assert.Equal(("/v1/chat/completions", "Bearer secret", "tiny"), (target, key, body.GetProperty("model").GetString()));
        var prompt = body.GetProperty("messages")[1].GetProperty("content").ToString();
        Assert.Contains("[1] heater.md (Heater)", prompt, StringComparison.Ordinal);
        Assert.Contains(Sentence, prompt, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"error":{"message":"Context too short"}}""", "Ten", "The answer is incomplete: Context too short.")]
    [InlineData("""{"error":"Out of memory"}""", "Ten", "The answer is incomplete: Out of memory.")]
    [InlineData("""{"choices":[{"finish_reason":"eos","delta":{"content":"!"}}]}""", "Ten!", null)]
    [InlineData(
        """{"choices":[{"finish_reason":"stop","delta":{"content":[{"type":"thinking","thinking":[]},{"type":"text","text":"!"}]}}]}""",
        "Ten!", null)]
    public async Task Stream_may_have_unknown_values_and_its_error_is_shown(string last, string written, string? notice)
    {
        _mock.Reply(200, """data: {"choices":[{"finish_reason":"","delta":{"content":"Ten"}}]}""" + $"\n\ndata: {last}\n\n");
        var answer = await WriteAsync();
        Assert.Equal((written, notice), (answer.Written, answer.Notice));
        Assert.False(_mock.Requests.Single().Body.TryGetProperty("temperature", out _));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(0.2)]
    public async Task Configured_temperature_is_sent(double temperature)
    {
        ReplyWithChat("Ten [1].");
        var options = new RagOptions { DataFolder = "data", ChatTemperature = temperature };
        using var writer = AnswerWriter.Connect(_endpoints, _mock.Address, "tiny", options.ChatLimits);
        await WriteAsync(writer);
        Assert.Equal(temperature, _mock.Requests.Single().Body.GetProperty("temperature").GetDouble());
    }

    [Fact]
    public async Task Endpoint_that_cannot_stream_is_asked_for_whole_answers()
    {
        var message = new { role = "assistant", content = "Ten [1]." };
        var whole = new { id = "1", created = 1, model = "tiny", choices = new[] { new { index = 0, finish_reason = "stop", message } } };
        _mock.Reply(400, "stream is not supported");
        Array.ForEach([whole, whole], reply => _mock.Reply(200, reply));
        using var writer = AnswerWriter.Connect(_endpoints, _mock.Address, "tiny", WriterLimits.Default);
        Assert.Equal(("Ten [1].", "Ten [1]."), ((await WriteAsync(writer)).Written, (await WriteAsync(writer)).Written));
        Assert.Equal([true, false, false], _mock.Requests.Select(r => r.Body.GetProperty("stream").GetBoolean()));
    }

    [Fact]
    public async Task Text_that_is_too_long_is_embedded_in_halves_without_retries()
    {
        using var embedder = await OpenEmbedderAsync();
        _mock.Reply(500, "input is too large to process");
        ReplyWithEmbeddings(1);
        _mock.Reply(500, "input is too large to process");
        ReplyWithEmbeddings(1);
        _mock.Reply(200, new { data = new[] { new { index = 0, embedding = (float[])[0, 1] } } });
        var vectors = await embedder.EmbedAsync(["short", new string('x', 40)], default);
        Assert.Equal([1, 0, 0.71, 0.71], vectors.SelectMany(v => v.ToArray()).Select(value => Math.Round(value, 2)));
        Assert.Equal([5, 40, 5, 40, 20, 20], SentTexts().Select(text => text.Length));
    }

    [Fact]
    public async Task Prefixes_are_sent_and_the_probe_reveals_a_model_that_changes_while_it_is_in_use()
    {
        Array.ForEach([1, 2, 2], ReplyWithEmbeddings);
        using var embedder = await Embedder.RemoteAsync(_endpoints, _mock.Address, "tiny", 64, default, "query: ", "passage: ");
        await embedder.EmbedAsync("a", default);
        Assert.Single(await embedder.EmbedAsync(["b"], default));
        Assert.Equal(["query: a", "passage: b"], SentTexts().Where(text => text != ModelProbe.Text));
        _mock.Reply(200, new { data = Enumerable.Range(0, 2).Select(index => new { index, embedding = (float[])[0, 1] }) });
        var error = await Assert.ThrowsAnyAsync<Exception>(() => embedder.EmbedAsync("a", default));
        Assert.StartsWith("The embedding model has changed", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Best_quote_is_shown_as_unsure_if_the_language_model_finds_no_answer()
    {
        ReplyWithChat("I don't know.");
        var answer = await WriteAsync();
        Assert.Equal((true, true, null, Sentence), (answer.IsKnown, answer.IsUnsure, answer.Written, answer.Quotes.Single().Text));
        Assert.Equal($"tiny at {_mock.Address} found no answer in the passages.", answer.Notice);
    }

    [Fact]
    public async Task Quotes_are_the_answer_if_the_language_model_fails()
    {
        _mock.Reply(400, "no such model");
        var answer = await WriteAsync();
        Assert.Equal((null, 1), (answer.Written, answer.Quotes.Length));
        Assert.Equal($"tiny at {_mock.Address} wrote no answer: HTTP 400: no such model", answer.Notice);
        Assert.Single(_mock.Requests);
    }

    private async Task<Embedder> OpenEmbedderAsync(int batchSize = 64)
    {
        ReplyWithEmbeddings(1);
        var embedder = await Embedder.RemoteAsync(_endpoints, _mock.Address, "tiny", batchSize, default);
        _mock.Requests.Clear();
        return embedder with { Probe = null };
    }

    private IEnumerable<string> SentTexts() =>
        _mock.Requests.SelectMany(r => r.Body.GetProperty("input").EnumerateArray()).Select(text => text.GetString()!);

    private async Task<Answer> WriteAsync()
    {
        using var writer = AnswerWriter.Connect(_endpoints, _mock.Address, "tiny", WriterLimits.Default);
        return await WriteAsync(writer);
    }

    private static Task<Answer> WriteAsync(AnswerWriter writer)
    {
        var passage = new Passage(0, "Heater", 0, Sentence, [new Unit(0, Sentence.Length, TextBlockKind.Paragraph, null, 1)], []);
        var stored = new StoredPassage("1", "s", "heater.md", passage, 1);
        var candidate = new Candidate(stored, 0);
        var quote = QuoteRange.Around(candidate).ToQuote(1);
        var prompt = new Prompt("How long?", [], [], writer.ContextTokens);
        prompt.Add([stored], Sample.None, Sample.None);
        var answer = new Answer(true, 1, [quote], null, null, default) { Context = new("How long?", false, new("", [], [])) };
        return writer.WriteAsync(prompt.AttachTo(answer, "How long?"), onText: null, default);
    }

    private void ReplyWithEmbeddings(int count) =>
        _mock.Reply(200, new { data = Enumerable.Range(0, count).Select(index => new { index, embedding = (float[])[1, 0] }) });

    private void ReplyWithChat(string text) => _mock.Reply(200, "data: " + JsonSerializer.Serialize(new
    {
        id = "1", @object = "chat.completion.chunk", created = 1, model = "tiny",
        choices = new[] { new { index = 0, finish_reason = "stop", delta = new { role = "assistant", content = text } } },
    }) + "\n\ndata: [DONE]\n\n");

    /// <summary>Records how long each timer should wait, and fires it at once.</summary>
    private sealed class InstantTime : TimeProvider
    {
        public List<TimeSpan> Waits { get; } = [];

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Waits.Add(dueTime);
            return base.CreateTimer(callback, state, TimeSpan.Zero, period);
        }
    }
}
