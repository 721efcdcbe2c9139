using MiniMilvus.Engine.Http;
using MiniMilvus.Engine.Lifecycle;

namespace MiniMilvus.Engine.Composition;

internal static class LogStoreWiring
{
    /// <summary>Returns when writers can find the store.</summary>
    public static async Task StartAsync(ProcessContext process, LogStoreNode store, string address, CancellationToken ct)
    {
        var runner = process.Runner;
        if (process.Platform.OpenChannel is null)
        {
            var port = process.Owned.Add(store.Listen(AdvertisedAddress.LocalOf(process.Options, address), process.Tls));
            runner.Start("log store appends", port.RunAsync);
        }

        runner.Start("log store", token => store.RunAsync(address, token));
        if (await Task.WhenAny(store.Registered, runner.Failed).WaitAsync(ct) == runner.Failed)
        {
            throw await runner.Failed;
        }
    }
}
