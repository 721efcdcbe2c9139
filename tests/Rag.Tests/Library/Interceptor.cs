namespace MiniMilvus.Rag.Tests.Library;

/// <summary>Calls a test with the name of each gRPC method.</summary>
internal sealed class Interceptor() : DelegatingHandler(new SocketsHttpHandler())
{
    public Func<string, Task> BeforeRequest { get; set; } = _ => Task.CompletedTask;

    public Func<string, Task> BeforeReply { get; set; } = _ => Task.CompletedTask;

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        await BeforeRequest(request.RequestUri!.Segments[^1]);
        var reply = await base.SendAsync(request, cancellationToken);
        await BeforeReply(request.RequestUri.Segments[^1]);
        return reply;
    }
}
