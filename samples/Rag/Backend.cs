using MiniMilvus.Client;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Endpoints;
using MiniMilvus.Rag.Server;
using MiniMilvus.Rag.Terminal;

namespace MiniMilvus.Rag;

/// <summary>The database and the models.</summary>
/// <param name="Outside">A second connection, to measure when other clients see a write.</param>
internal sealed record Backend(ServerConnection Server, MilvusClient Outside, Embedder Embedder, Answerer Answerer)
{
    /// <summary>Opens the backend for the duration of <paramref name="use"/>, and starts over if a borrowed server is lost.</summary>
    public static async Task UseAsync(RagOptions options, IScreen screen, Func<Backend, Task> use, CancellationToken ct)
    {
        using var endpoints = new ModelEndpoints(
            Environment.GetEnvironmentVariable, warning => screen.Info($"Warning  {warning}"), TimeProvider.System);
        while (true)
        {
            // The server starts while the model loads.
            var opening = OpenEmbedderAsync(options, endpoints, ct);
            var ports = new ServerPorts(options.ServerPort, IsOwnerOnly: !options.AllowOtherAccounts);
            await using var server = await ServerConnection.OpenAsync(options.Address, options.DataFolder, ports, ct, options.Collection);
            using var embedder = await opening;
            try
            {
                screen.Info($"Server   {server.Address}, {server.Description}, version {await server.Client.GetVersionAsync(ct)}");
                screen.Info($"Model    {embedder.Description}");
                using var outside = server.Connect();
                var limits = options.ChatLimits;
                using var writer = options.ChatUrl is { } url ? AnswerWriter.Connect(endpoints, url, options.ChatModel, limits) : null;
                using var crossEncoder = CrossEncoder.Load(Environment.ProcessorCount);
                var answerer = new Answerer(embedder, crossEncoder, options.Passages, options.Calibrate ? 0 : options.Threshold, writer);
                screen.Info(answerer.ModelCommand is { } command
                    ? $"Answers  quotes only. For written answers and summaries, install Ollama and run:\n         {command}"
                    : $"Answers  written by {options.ChatModel}");
                await use(new Backend(server, outside, embedder, answerer));
                return;
            }
            catch (Exception e) when (server.IsLost(e))
            {
                screen.Info($"Warning  {UserErrors.MessageOf(e)}; retrying.");
                await Task.Delay(TimeSpan.FromSeconds(1), ct);
            }
        }
    }

    private static async Task<Embedder> OpenEmbedderAsync(RagOptions options, ModelEndpoints endpoints, CancellationToken ct)
    {
        if (options.EmbeddingsUrl is { } url)
        {
            return await Embedder.RemoteAsync(
                endpoints, url, options.EmbeddingsModel, options.EmbeddingsBatch, ct, options.QueryPrefix, options.PassagePrefix);
        }
        return await Task.Run(() => Embedder.BuiltIn(Environment.ProcessorCount), ct);
    }
}
