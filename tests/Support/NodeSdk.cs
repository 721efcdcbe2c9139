namespace MiniMilvus.Tests;

/// <summary>Node.js and the packages of tests/EndToEnd/node.</summary>
public sealed class NodeSdk : ITestCondition
{
    public static string? SkipReason => Tools.SkipReason("node")
        ?? (Directory.Exists(Path.Combine(Tools.Root, "tests/EndToEnd/node/node_modules/@zilliz/milvus2-sdk-node"))
            ? null
            : "the Node SDK is not installed (run npm ci in tests/EndToEnd/node; ./test.sh --install does)");
}
