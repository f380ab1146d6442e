using System.Net;
using System.Runtime.CompilerServices;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Http.Streams;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>
/// A gRPC response body that turns an upstream failure into the status a direct client would see. YARP alone would reset the stream, which
/// clients report as CANCELLED or INTERNAL and do not retry.
/// </summary>
internal sealed class GrpcResponseContent(RequestContext context, HttpResponseMessage response, HttpContent content)
    : StreamedContent<HttpContent>(content)
{
    public static bool AppliesTo(RequestContext context, HttpResponseMessage response) =>
        context.IsGrpc && HeaderRules.WantsTrailers(context.RequestHeaders) && response.StatusCode == HttpStatusCode.OK;

    protected override async Task<Stream> CreateContentReadStreamAsync(CancellationToken cancellationToken) =>
        new Body(context, response, await Source.ReadAsStreamAsync(cancellationToken));

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => throw new NotSupportedException();

    private sealed class Body(RequestContext context, HttpResponseMessage response, Stream inner) : ReadOnlyStream
    {
        private bool _hasFailed;

        [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            try
            {
                return _hasFailed ? 0 : await inner.ReadAsync(buffer, cancellationToken);
            }
            catch (Exception e) when (e is IOException or OperationCanceledException && CanSendStatus)
            {
                _hasFailed = true;
                (context.Flag, var status, var message) = GrpcStatus.OfBrokenResponse(e, cancellationToken.IsCancellationRequested);
                response.TrailingHeaders.TryAddWithoutValidation(GrpcStatus.Header, status);
                response.TrailingHeaders.TryAddWithoutValidation(GrpcStatus.MessageHeader, message);
                return 0;
            }
        }

        /// <summary>Until the response has started, the failure can still be retried. A flag means a local abort.</summary>
        private bool CanSendStatus =>
            context is { Flag: ResponseFlag.None, Http: { Response.HasStarted: true, RequestAborted.IsCancellationRequested: false } }
            && !context.Body.HasFailed;

        protected override void Dispose(bool disposing)
        {
            if (disposing)
            {
                inner.Dispose();
            }

            base.Dispose(disposing);
        }
    }
}
