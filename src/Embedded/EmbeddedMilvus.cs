using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Client;
using MiniMilvus.Engine.Lifecycle;

namespace MiniMilvus.Embedded;

/// <summary>
/// A MiniMilvus database that runs inside this process, without a port or a child process. Thread-safe. Disposing it closes the folder;
/// acknowledged writes are durable even if it is never disposed.
/// </summary>
public sealed class EmbeddedMilvus : IAsyncDisposable, IDisposable
{
    private readonly Server _server;
    private readonly InProcessInvoker _invoker;
    private readonly Lazy<Task> _closing;

    private EmbeddedMilvus(string folder, bool isTemporary, Server server, MilvusClientOptions client)
    {
        (Folder, _server) = (folder, server);
        _invoker = new InProcessInvoker(server.Roles, TimeProvider.System);
        Client = new MilvusClient(client, _invoker);
        _closing = new(() => ThreadPoolWork.RunDetached(() => CloseAsync(isTemporary)));
    }

    /// <summary>The client of the database. It is disposed with this object.</summary>
    public MilvusClient Client { get; }

    /// <summary>The full path of the data folder.</summary>
    public string Folder { get; }

    /// <summary>Opens the database in a folder, or creates it, and returns when its loaded collections can be searched.</summary>
    /// <exception cref="Core.Errors.MiniMilvusException">
    /// The folder is open in this or another process, cannot be written or is damaged, or a setting is invalid.
    /// </exception>
    public static Task<EmbeddedMilvus> OpenAsync(
        string folder, EmbeddedMilvusOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(folder);
        return OpenAsync(Path.GetFullPath(folder), isTemporary: false, options ?? new(), cancellationToken);
    }

    /// <summary>Opens an empty database in a temporary folder, which is deleted on disposal. Intended for tests.</summary>
    public static async Task<EmbeddedMilvus> OpenTemporaryAsync(
        EmbeddedMilvusOptions? options = null, CancellationToken cancellationToken = default)
    {
        var folder = Directory.CreateTempSubdirectory("minimilvus-").FullName;
        try
        {
            return await OpenAsync(folder, isTemporary: true, options ?? new(), cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            Directory.Delete(folder, recursive: true);
            throw;
        }
    }

    /// <summary>Lets running calls finish for a few seconds, cancels the rest, and releases the folder.</summary>
    public ValueTask DisposeAsync() => new(_closing.Value);

    /// <inheritdoc cref="DisposeAsync"/>
    public void Dispose() => _closing.Value.GetAwaiter().GetResult();

    private static Task<EmbeddedMilvus> OpenAsync(string folder, bool isTemporary, EmbeddedMilvusOptions options, CancellationToken ct) =>
        ThreadPoolWork.RunDetached(async () =>
        {
            var logs = options.LoggerFactory ?? NullLoggerFactory.Instance;
            var client = options.Client with { LoggerFactory = options.Client.LoggerFactory ?? logs };
            client.Validate();
            var settings = EmbeddedSettings.Bind(folder, options.Settings);
            var server = await InProcessPorts.StartServerAsync(settings, logs, ct).ConfigureAwait(false);
            return new EmbeddedMilvus(folder, isTemporary, server, client);
        });

    private async Task CloseAsync(bool isTemporary)
    {
        await _invoker.DisposeAsync().ConfigureAwait(false);
        Client.Dispose();
        await _server.DisposeAsync().ConfigureAwait(false);
        if (isTemporary)
        {
            Directory.Delete(Folder, recursive: true);
        }
    }
}
