using MiniMilvus.Conformance.S3;
using MiniMilvus.Storage.S3;

namespace MiniMilvus.EndToEnd;

/// <summary>One MinIO for all tests of a collection.</summary>
public sealed class SharedMinio : IAsyncLifetime
{
    private MinioServer? _server;

    internal S3Options NewBucket() => _server!.Options with { Bucket = $"{Guid.NewGuid():N}" };

    public async ValueTask InitializeAsync() => _server = Tools.IsOnPath("minio") ? await MinioServer.StartAsync() : null;

    public ValueTask DisposeAsync() => _server?.DisposeAsync() ?? ValueTask.CompletedTask;
}

[CollectionDefinition(nameof(SharedMinio))]
public sealed class SharedMinioTests : ICollectionFixture<SharedMinio>;
