using Grpc.Net.Client;
using MiniMilvus.Client;
using MiniMilvus.Host;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Tests.Support;

namespace MiniMilvus.Rag.Tests.Library;

/// <summary>A real server for all tests of a class; each test takes an alias and a folder of its own.</summary>
public sealed class LibraryServer : IAsyncLifetime
{
    private readonly TemporaryFolder _folder = new();
    private MiniMilvusServer? _server;
    private int _libraries;

    internal MilvusClient Client { get; private set; } = null!;

    internal string Address => _server!.GrpcAddress;

    internal WordsEmbedder Model { get; } = new();

    public async ValueTask InitializeAsync()
    {
        var folder = Path.Combine(_folder.Path, "server");
        var options = TestHost.In(folder);
        _server = await MiniMilvusServer.StartAsync(options, default);
        Client = Connect();
    }

    public async ValueTask DisposeAsync()
    {
        Client.Dispose();
        await _server!.DisposeAsync();
        _folder.Delete();
    }

    internal string NewAlias() => $"library{Interlocked.Increment(ref _libraries)}";

    internal string FolderOf(string alias) => Directory.CreateDirectory(Path.Combine(_folder.Path, alias)).FullName;

    /// <summary>Writes files below the folder of a test and returns the path of the first part of their names.</summary>
    internal string Write(string alias, params (string Name, string Text)[] files)
    {
        foreach (var (name, text) in files)
        {
            var path = Path.Combine(FolderOf(alias), name);
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.WriteAllText(path, text);
        }
        return Path.GetDirectoryName(Path.Combine(FolderOf(alias), files[0].Name))!;
    }

    internal async Task<DocumentLibrary> OpenAsync(
        string alias, string model = "one", bool refit = false, MilvusClient? client = null,
        Func<LibraryOptions, LibraryOptions>? configure = null, Embedder? embedder = null, AnswerWriter? writer = null,
        double? threshold = 0)
    {
        embedder ??= Model.As(model);
        client ??= Client;
        var options = new LibraryOptions(alias, Path.Combine(FolderOf(alias), "dropped"), refit, HasDocumentation: false);
        return await DocumentLibrary.OpenAsync(
            configure?.Invoke(options) ?? options, client, client, embedder,
            new Answerer(embedder, crossEncoder: null, 50, threshold, writer), progress: null, default);
    }

    internal GrpcChannel Channel(HttpMessageHandler handler) => GrpcChannel.ForAddress(
        $"http://{_server!.GrpcAddress}", new GrpcChannelOptions { HttpHandler = handler, DisposeHttpClient = true });

    private MilvusClient Connect()
    {
        var at = _server!.GrpcAddress.LastIndexOf(':');
        var port = int.Parse(_server.GrpcAddress.AsSpan(at + 1), System.Globalization.CultureInfo.InvariantCulture);
        return new MilvusClient(_server.GrpcAddress[..at], port);
    }
}
