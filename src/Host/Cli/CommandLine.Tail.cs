using System.CommandLine;
using System.Text;
using Grpc.Core;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Host.Security;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Proxy.Subscriptions;
using MiniMilvus.Transport;

namespace MiniMilvus.Host.Cli;

/// <content>Tail.</content>
internal static partial class CommandLine
{
    private static Command Tail(Func<ParseResult, Settings> load)
    {
        var collection = new Argument<string>("collection") { Description = "Collection name or alias" };
        var address = ServerAddress();
        var from = new Option<string?>("--from")
        {
            Description = "now (the default), snapshot (the existing rows first), the token of a line, or a time (2026-11-30T12:00:00Z)",
        };
        var database = Database("The collection's database (default 'default')");
        var (certificate, key) = ClientCertificateOptions();
        var tail = new Command("tail", "Print the changes of a collection as JSON lines. Exit codes: 0 interrupted, output closed or "
            + "collection dropped; 2 invalid arguments, access denied or position too old; 3 server unreachable")
        {
            collection, address, from, database, certificate, key,
        };
        tail.TreatUnmatchedTokensAsErrors = false;
        tail.SetAction((parsed, ct) => GuardAsync(async () =>
        {
            var options = load(parsed).Options;
            var server = parsed.GetValue(address) ?? AddressOf(options);
            var request = new SubscribeRequest { DbName = parsed.GetValue(database) ?? "", CollectionName = parsed.GetValue(collection)! };
            SubscriptionText.SetStart(request, parsed.GetValue(from) ?? "now");
            var login = ClientToken.FromEnvironment() is { } token
                ? new Metadata.Entry("authorization", Convert.ToBase64String(Encoding.UTF8.GetBytes(token)))
                : null;
            using var connections = new Connections(login, ClientCertificate.Load(parsed.GetValue(certificate), parsed.GetValue(key)));
            await using var output = StandardOutput.Open();
            await new TailVerb(connections.Connect(server), server, output, Errors, TimeProvider.System).RunAsync(request, ct);
            return 0;
        }, Unreachable));
        return tail;
    }
}
