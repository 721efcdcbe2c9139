using System.Diagnostics;
using MiniMilvus.Launcher;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Endpoints;
using MiniMilvus.Rag.Tests.Support;

namespace MiniMilvus.Rag.Tests.Library;

/// <summary>The real server of llama.cpp with generated models. They test the protocol, not the quality of answers.</summary>
public sealed class LlamaServerTests(LibraryServer server) : IClassFixture<LibraryServer>, IDisposable
{
    private readonly string _alias = server.NewAlias();
    private readonly int _port = ReservedPorts.Take();
    private readonly ModelEndpoints _endpoints = new(_ => null, _ => { }, TimeProvider.System);
    private Process? _llama;

    private Uri Address => new($"http://127.0.0.1:{_port}/v1");

    public void Dispose()
    {
        Stop();
        _endpoints.Dispose();
        ReservedPorts.Release(_port);
    }

    [Fact]
    public async Task Answers_and_follow_ups_stream_without_their_reasoning()
    {
        Tools.Require("llama-server");
        await StartAsync(["<think>", "Perhaps ten?", "</think>", "Twenty", " whole days", " [1]!"], axis: 0, "--chat-template", "chatml");
        using var writer = AnswerWriter.Connect(_endpoints, Address, "any", WriterLimits.Default);
        using var library = await server.OpenAsync(_alias, writer: writer);
        await library.AddFolderAsync(server.Write(_alias, ("notes/leave.md", "Employees get twenty days of leave.")), null, default);
        Conversation? conversation = null;
        foreach (var question in new[] { "How much leave do employees get?", "Who gets it?" })
        {
            var shown = new List<string>();
            var answer = await library.WriteAsync(
                await library.QuoteAsync(question, conversation, default), text => Task.Run(() => shown.Add(text)), default);
            Assert.Equal(("Twenty whole days [1]!", null), (answer.Written, answer.Notice));
            Assert.Equal(["Twenty", "Twenty whole days", answer.Written!], shown);
            conversation = answer.Context!.Conversation;
        }
        Assert.Equal(2, conversation!.Turns.Length);
    }

    [Fact]
    public async Task Passage_above_the_token_limit_is_embedded_and_another_model_of_the_same_name_embeds_everything_again()
    {
        Tools.Require("llama-server");
        var folder = server.Write(_alias, ("notes/long.md", string.Concat(Enumerable.Repeat("员工出差之前应当提交申请。", 30))));
        var collections = new List<string>();
        foreach (var axis in new[] { 0, 0, 9 })
        {
            await StartAsync(["unused"], axis, "--embeddings", "--pooling", "mean", "--ubatch-size", "512");
            using var embedder = await Embedder.RemoteAsync(_endpoints, Address, "any", 64, default);
            using var library = await server.OpenAsync(_alias, embedder: embedder);
            await library.AddFolderAsync(folder, null, default);
            var hits = await library.SearchAsync(library.ScopeOf([]), "travel", 10, default);
            Assert.NotEmpty(hits);
            Assert.All(hits, hit => Assert.Equal(1, hit.Score, tolerance: 0.01));
            collections.Add(await server.Client.DescribeAliasAsync(_alias));
        }
        Assert.Equal([true, false], collections.Skip(1).Select(name => name == collections[0]));
    }

    private async Task StartAsync(string[] pieces, int axis, params string[] options)
    {
        Stop();
        var model = Path.Combine(server.FolderOf(_alias), "model.gguf");
        TinyModel.Write(model, pieces, axis);
        _llama = Process.Start(Tools.StartInfo(
            "llama-server",
            ["--offline", "--log-disable", "--threads", "1", "--host", "127.0.0.1", "--port", $"{_port}", "--model", model, .. options]))!;
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        for (var waited = Stopwatch.StartNew(); !await IsReadyAsync(); await Task.Delay(50))
        {
            Assert.True(!_llama.HasExited && waited.Elapsed < TimeSpan.FromMinutes(2), "llama-server did not start");
        }

        async Task<bool> IsReadyAsync()
        {
            try
            {
                using var reply = await http.GetAsync(new Uri(Address, "/health"));
                return reply.IsSuccessStatusCode;
            }
            catch (HttpRequestException)
            {
                return false;
            }
        }
    }

    private void Stop()
    {
        _llama?.Kill();
        _llama?.WaitForExit();
        _llama?.Dispose();
        _llama = null;
    }
}
