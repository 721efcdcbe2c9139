using MiniMilvus.Conformance.Selection;
using MiniMilvus.Storage.S3;

namespace MiniMilvus.Conformance.S3;

/// <summary>The store that Milvus is usually run with.</summary>
public sealed class MinioBucket : TestBucket
{
    protected override async Task<(S3Options Options, IAsyncDisposable? Server)> StartAsync()
    {
        Tools.Require("minio");
        var server = await MinioServer.StartAsync();
        return (server.Options, server);
    }
}

[CollectionDefinition(Name)]
public sealed class MinioBucketTests : ICollectionFixture<MinioBucket>
{
    public const string Name = "a real MinIO";
}

[Collection(MinioBucketTests.Name)]
public sealed class RealMinioObjectStoreTests(MinioBucket bucket) : BucketObjectStoreConformance(bucket);

[Collection(MinioBucketTests.Name)]
[DiffersByStore]
public sealed class RealMinioWoodpeckerTests(MinioBucket bucket) : BucketWoodpeckerConformance(bucket);

[Collection(MinioBucketTests.Name)]
public sealed class RealMinioProbeTests(MinioBucket bucket) : BucketProbeConformance(bucket);
