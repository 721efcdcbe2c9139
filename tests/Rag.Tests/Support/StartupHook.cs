using Microsoft.ML.OnnxRuntime;
using MiniMilvus.Rag.Tests;

/// <summary>
/// The positive control of <see cref="OfflineTests"/>: starts ONNX Runtime before the sample can configure it, and waits for its first
/// upload attempt. DOTNET_STARTUP_HOOKS requires this name, outside any namespace.
/// </summary>
internal static class StartupHook
{
    public static void Initialize()
    {
        using var runtime = OrtEnv.Instance();
        while (!File.ReadLines(OfflineTests.TraceFile).Any(OfflineTests.LeavesLoopback))
        {
            Thread.Sleep(100); // Another process writes the trace, and a startup hook cannot await.
        }
    }
}
