/** The module that AWS provides to functions with inline code (AWS CloudFormation User Guide, "cfn-response module"). */
const https = require('node:https');

exports.SUCCESS = 'SUCCESS';
exports.FAILED = 'FAILED';

exports.send = (event, context, responseStatus, responseData, physicalResourceId, noEcho) =>
  new Promise((resolve) => {
    const { StackId, RequestId, LogicalResourceId } = event;
    const body = JSON.stringify({
      Status: responseStatus,
      Reason: 'its function says that it failed',
      PhysicalResourceId: physicalResourceId || context.logStreamName,
      ...{ StackId, RequestId, LogicalResourceId },
      NoEcho: noEcho || false,
      Data: responseData,
    });
    const headers = { 'content-type': '', 'content-length': Buffer.byteLength(body) };
    const end = (error) => {
      resolve();
      context.done(error);
    };
    https
      .request(event.ResponseURL, { method: 'PUT', headers }, () => end())
      .on('error', end)
      .end(body);
  });
